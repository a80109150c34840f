// Package produce serves Produce. A request passes these steps:
//
//  1. It waits for upload capacity and for topic rules, in package request.
//  2. Each topic is authorized. The first client to write to an auto-created topic becomes the
//     owner of its records, which then count against the storage of its tenant (claim.go).
//  3. Each batch is appended, unless it would overtake a rejected one (order.go). A transactional
//     batch is first verified with its coordinator (txn.go).
//  4. The request and its topics are charged to the quotas (quota.go).
//  5. The response waits for the sync or the upload, and for the new leaders of partitions that
//     are moving (move.go). The connection's next requests are served meanwhile.
package produce
