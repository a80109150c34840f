// Package provision creates a cluster from existing data while no broker runs: Import
// from a single node's data directory, and Recover from the bucket of a cluster whose
// etcd has lost its data.
//
// Both write the cluster key last, and brokers do not start without it. Both resume
// after an interruption. For that they first write the key provision, as JSON with a
// version (1), the operation, a fingerprint of its source and the identity of the new
// cluster. Each run rewrites that key and makes its writes to log keys conditional on the
// resulting revision, which fences earlier runs.
//
// # Recovery
//
// The commit points were in etcd. The bucket holds everything up to them, and some
// batches that were never acknowledged. Recover keeps such a batch unless it conflicts
// with one that may have been.
//
// Fast commits are the exception: the bucket can lack the last two seconds of them. Each log is
// then a prefix of what was acknowledged. Transactions never use them, and offset commits only
// if they are a member's and advance its offsets; see package group.
//
//  1. The metadata is the newest copy and the journal after it. It has the topic of every
//     committed batch; see package sharedlog.
//  2. Each log starts from its newest complete manifest. Even one that was never
//     published describes only committed batches.
//  3. Each WAL is read up to its first missing object, and each log is extended up to its
//     first gap. Where epochs overlap, the higher one wins. A batch that was inherited from
//     etcd can be in several WALs, with the same epoch and offset.
//  4. A transaction that is open in a partition or group ends as the transaction logs
//     say, and is aborted if they hold no decision. A decision is written after all its
//     data is committed, and dropped after all its markers are, so none is torn.
//  5. An offset beyond the end of its log is lowered. A lost commit can also leave one before
//     the start, if the records between them were deleted. Options.FastOffsets raises those.
//  6. The results become segments and manifests. The transaction logs start empty.
//
// A run deletes nothing and ignores what unfinished runs wrote, so each reaches the same
// decisions. A later recovery ignores the WAL batches from before this one.
//
// # Metadata in the bucket
//
// Topics, configs, ACLs, credentials and quotas are in etcd, and also in the bucket for a recovery. Brokers
// write new changes under journal/. The controller replaces the journal with a copy under image/ every minute,
// or every cluster.checkpoint.interval if that is set.
//
//   - A broker acknowledges a record only when all changes that it knows are in the bucket. A change thus
//     costs each active broker one PUT, in parallel with a WAL upload.
//   - An admin request waits up to 3 s for the bucket. It then succeeds anyway, so that topics can be deleted
//     from a full bucket, and the broker keeps trying.
//   - A quota change does not wait, and is written within a second.
package provision
