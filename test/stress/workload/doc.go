// Package workload keeps idempotent, transactional and compacted traffic running while a
// test injects faults. It records what the clients were told and then checks that
//
//   - every acknowledged or consumed record is at its offset, once and in its
//     producer's order, unless compaction removed it for a later record with its key;
//   - the records and the group offset of a transaction are all visible or all
//     invisible, in agreement with the outcome that its producer saw;
//   - a consumer that ran throughout skipped nothing;
//   - no transaction is left open.
//
// VerifyAfterCrash instead allows what fast commits may lose together with etcd.
//
// It uses only the Kafka protocol.
package workload
