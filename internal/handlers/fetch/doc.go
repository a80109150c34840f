// Package fetch serves the APIs that read logs: Fetch, ShareFetch, ShareAcknowledge, ListOffsets
// and OffsetForLeaderEpoch. A Fetch passes these steps, and a ShareFetch similar ones:
//
//  1. Package fetchsession selects the partitions that may have changed.
//  2. They are authorized and read. Until there is enough to send, the fetch waits, and holds
//     neither records nor quota (wait.go).
//  3. It reserves the client's quota, and trims the records to what it gets (quota.go; for
//     ShareFetch, quota_share.go). Topic rules may trim them further (quota_topic.go).
//  4. If a limit cuts the responses, the partitions take turns (turns.go, rule_turns.go).
//  5. Package request settles the reservation once the response is encoded.
//
// Lookups by time are limited to the same rates (quota_search.go).
package fetch
