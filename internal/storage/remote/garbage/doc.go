// Package garbage deletes the objects of a cluster that no log owner will delete: those
// of removed topics, the WALs of dead incarnations, and the orphans that crashes leave.
//
// Age never justifies a deletion. Each decision reads, in this order:
//
//  1. the candidate keys or objects;
//  2. the live incarnations. The creator of a candidate registered before step 1, so if
//     it is missing now, it can never again make a log refer to anything;
//  3. the roots of the logs, which therefore show every reference that it made;
//  4. the topics. A candidate's topic existed before step 1, so it is missing only if it
//     was removed;
//  5. the controller's own registration, because in an etcd that has lost its data
//     everything looks unused.
//
// All of this assumes that etcd is as recent as the bucket. A broker passes a bucket that
// checks that before it deletes (package cluster/heartbeat).
//
// Garbage never becomes useful again, so a controller that is paused or replaced after
// step 5 does no harm. Keys are deleted after their objects, so a successor resumes the
// work.
//
// The key last-scan holds the time of the last orphan scan in Unix ms, in the format of
// wal.EncodeNumber.
//
// # Who deletes what
//
//   - Replaced or expired segments and manifests: the leader, after cluster.gc.delay (10 min); sooner if over
//     65,536 objects wait.
//   - WAL objects: their broker, cluster.gc.delay after all records up to them are checkpointed.
//   - Objects and keys of a deleted topic: the controller, after cluster.gc.delay.
//   - WAL of a stopped or failed broker: the controller, cluster.gc.delay after its partitions are
//     checkpointed.
//   - Orphans of crashes, and deletions pending at a restart: the controller, at the next listing of the
//     bucket, every cluster.gc.scan.interval (24 h).
//
// A broker spreads the deletions of the first two kinds, which fall due in bursts. They run at twice their
// average rate, and at least 50 a second, unless over 65,536 wait.
package garbage
