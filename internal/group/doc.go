// Package group is the group coordinator. It stores committed offsets and drives
// the membership state machines, which live in one subpackage per group type.
//
// A Coordinator owns one log. The state replayed from that log is a shard: a map
// of groups, each with a lock, a state machine and offsets. The state machine
// decides which offsets may be committed, deleted or expired, but never sees
// them. A group protocol consists of a subpackage, a file with its requests
// (consumer_api.go) and a row in machine.go. Shards holds the coordinators of the logs
// that a broker owns, which share a Ledger and a Metrics. Package remote connects them
// to the other brokers of a cluster, and package deadletter writes the failed records of
// share groups.
//
// # Durability
//
// Each record belongs to one group and is a batch of its own, so an offset
// commit is atomic:
//
//	key    record kind, such as OffsetsCommitted
//	value  version (one byte), then the fields in record.go
//
// A change is appended and applied under the group's lock. Before a request
// reports success or returns state, it waits outside the lock until the log has
// committed (see log.flush). If that wait fails, memory may be ahead of the log.
// The coordinator then discards the shard and returns CoordinatorNotAvailable
// until it has replayed the log.
//
// Membership is persisted so that a restart causes no rebalance. If that append
// fails, for example on a full disk, a classic group keeps working and rejoins after
// a restart. Other groups reject heartbeats until their state is written.
// After a power failure an offset can be older than the acknowledged
// one, depending on log.flush, but never newer.
//
// Joins, offset fetches and the calls of the transaction coordinator wait only for the
// records of their group. In a cluster, where a commit takes an upload, that leaves:
//
//   - A classic join: one commit, of the assignment, before SyncGroup responds. A successor
//     must know who has which partition. A static member that returns waits in JoinGroup
//     instead, so that its predecessor stays fenced.
//   - A join of another type: one commit for each heartbeat that changes an epoch or an
//     assignment. A partition is released in one before it is assigned in the next.
//   - A share fetch: one commit, of its acknowledgements and the state that it has seen. It
//     runs while the fetch waits for records and reads them. Locks are not waited for. The
//     first fetch of a partition also waits for its start offset, or a successor would
//     choose a later one and skip records.
//
// Snapshots bound the log (see statelog). Each group is appended again under its
// own lock, so requests continue during a snapshot.
//
// # Fast commits
//
// In a cluster, the log may commit a record that is marked as storage.Repeatable before the
// bucket has it. A recovery can then lack the last two seconds of such records, as a suffix of
// the log. The coordinator marks whatever the settings are, and keeps these invariants:
//
//  1. Only a member's OffsetCommit is marked, and only if it advances offsets that exist (see
//     isRepeatable). Its loss leaves earlier offsets, so the group repeats records and skips none.
//  2. No commit is marked while the group has pending offsets, because it would decide which
//     offset wins. The mark belongs to the request's append, so snapshots have none.
//  3. Waiting for an unmarked record, or for a later one, means that the bucket has it. Every
//     wait for a transaction's offsets or outcome thus covers them in a recovery. PrepareTxn can
//     return an offset that a recovery loses, but no decision outlives that recovery.
//  4. A marked record follows a record that gives its group members. A client that is no member
//     can commit only after they have left, and its repeated commit is written unless the log
//     has a record of that. By 3, it then waits for the bucket, also after a takeover.
//  5. A marked record is charged to its group and to the group's tenant, not to the log.
//
// An earlier offset can lie before the start of its log, where auto.offset.reset could skip
// records. By 4, a recovery finds those groups with OffsetsBeforeStart. It cannot help if the
// start passes the earlier offset only afterwards, before the group has returned.
//
// # Offsets
//
// Offsets are keyed by topic ID, so a recreated topic has none. They are deleted
// with their topic or group, by OffsetDelete, or after offsets.retention.minutes
// without use (KIP-211).
//
// In a cluster, a commit that repeats the stored offsets, leader epochs and metadata is
// written only every maxUnwritten, so offsets can expire up to that much later. Such a commit
// still waits for the record that it repeats, confirms the lease, and is published.
//
// Offsets that are committed in a transaction stay pending until the transaction
// coordinator ends it (txn_api.go). Until then their partitions are unstable and
// do not expire.
//
// A client may commit an offset that its log has not reached. A single node marks such an
// offset with a tagged field. After a crash, any other offset beyond the end of its log
// therefore shows that records were lost (repair.go).
//
// Each appended change is also published to __consumer_offsets; see package offsetstopic.
//
// # Owners
//
// A group belongs to the client that first joined it or committed to it. Its members,
// offsets, share state and share sessions count for that client's tenant. The owner is a
// tagged field of the records. A group that holds none of these
// counts for nobody, and goes to the client that next uses it; see idle.go.
//
// # Lock order
//
// group.mu comes first, and then group.view. shard.mu, timers.mu, guards.mu and topicIndex.mu are leaves. No lock is
// held while waiting for a member or for a commit, and only group.mu during an append.
package group
