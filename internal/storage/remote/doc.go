// Package remote implements storage.Store and storage.Log on an object store and etcd.
//
// A log has two parts. Its checkpointed batches are segment objects (package archive).
// The rest, its tail, is in write-ahead logs (package wal). Memory holds an index of the
// tail, and the local disk caches its blocks (package spool). No local state is needed
// after a crash.
//
// # Commit
//
// Append stamps a batch and copies it to the open WAL buffer. Sealed buffers are
// uploaded in parallel, each until it is stored; a slow upload is raced by another (see
// upload_timing.go). Once all objects up to n are stored, one etcd transaction moves the
// head to n, provided that the broker is still registered. Only then do the batches enter
// the tails and the high watermarks advance. Every log thus behaves as
// storage.FlushAlways.
//
// While no commit succeeds, appends fail with NotEnoughReplicas (see stall.go). Markers,
// duplicates and reads are not affected.
//
// # Fast commits
//
// With FastCommits.Rate, a small batch can be committed before its object is stored. The WAL
// is the same either way. etcd holds only early copies, so nothing is merged or renumbered.
//
//  1. Append keeps a copy of the batch if FastCommits.For has its kind and the budget allows it
//     (see fast_budget.go). Offsets are the appends with AppendOptions.Repeatable. Records are
//     the batches of topics, except transactional ones, markers, those of logs with
//     Config.OwnFlush and appends with KeepOffsets or NoFastCommit. All other batches are exempt.
//  2. The next transaction of the commit loop also writes, as one value, the copies that
//     continue their logs' high watermarks. A copy behind a batch without one waits until
//     that batch is committed.
//  3. The high watermarks advance, and readers get the copies from memory.
//  4. An object with copies is sealed after a second, or at the usual time once it holds a
//     batch without a copy, or Sync or a checkpoint waits for it.
//  5. The transaction that moves the head past all objects of a value deletes the value. Its
//     range begins after the old head, because etcd visits deleted keys until it compacts them.
//
// A log thus has two ends. Wait and readers use the high watermark. Sync and checkpoints use
// tail.end, up to which the head covers the log.
//
// # Invariants
//
// The caller guarantees that a log changes owner only after Release has succeeded or
// the owner's Session.Fence has become false. The store maintains the following.
//
//  1. The head moves only while the fence holds. A successor therefore reads a final
//     head, and a paused owner acknowledges nothing that the successor lacks.
//  2. An owner adds itself to the sources in the log's wal.Root before it appends. A
//     source is removed only when the manifest covers all of its batches.
//  3. The floor passes an object only when published manifests cover all of its batches,
//     except those of deleted topics.
//  4. A write that is applied late or twice changes nothing. An object name always has
//     the same bytes, head and floor only rise, and a root is replaced by comparing its
//     revision. Head and root writes are repeated until their outcome is known.
//  5. An object is committed only after Options.SaveMetadata has put the topics of its
//     batches in the bucket. Package provision can thus rebuild every log without etcd.
//
// Fast commits add these.
//
//  6. Copies are written only while the fence holds, and each continues the committed part
//     of its log. Every value is therefore committed, and a gap before one is damage.
//  7. A value has the same key and bytes in each attempt, and its transaction fails once the
//     head is higher than the one that it writes. A late attempt cannot bring back a deleted
//     value. The head is written last, because package heartbeat watches the last key.
//  8. Each WAL continues its logs without a gap: a new owner adds the batches that it found
//     only in etcd to its own WAL, with their old epoch, before any append. Whatever the head
//     has committed is thus in the bucket with all that precedes it in its log.
//  9. A manifest describes only batches that the head has committed.
//  10. No copy is committed while the bucket lacks a batch older than two seconds, or while
//     FastCommits.Obstacle reports a reason. Losing etcd with a broker therefore loses at
//     most a suffix of two seconds from each log.
//  11. The first batch of an epoch gets no copy, unless the log is new. The bucket may hold
//     uncommitted batches of an earlier owner at the same offsets, and only that batch tells
//     a recovery to drop them.
//  12. After the session has ended, objects are still uploaded for a few seconds if they hold
//     copies. The loss of etcd alone therefore loses nothing.
//  13. The high watermark passes an exempt batch only with the head. Once Wait has returned for
//     such a batch or a later one, the bucket has it and all that precedes it in its log.
//     Package group relies on that where offset commits share a log with other state.
//
// Session.Serving only limits how long a broker that has lost its lease serves stale
// reads. Durability does not depend on it or on any clock.
//
// # Takeover
//
// Acquire reads the root, loads the manifest and replays the directories of each source
// from its floor to its head. The copies of all sources follow, whatever this broker's own
// rate is. One compare-and-swap then adds the new owner, drops the sources that held
// nothing, and proves that the root has not changed. Blocks are downloaded when a reader
// or the next checkpoint needs them.
//
// A gap or an unreadable value fails Acquire. So does an unreadable directory, unless a
// later batch in a WAL shows that nothing is missing. An unreadable block fails the reads
// of its batches, and the log rejects appends until a checkpoint succeeds.
//
// # Limits
//
// A checkpoint costs two PUTs however small it is, so by default a small tail waits up to
// ten minutes. Durability does not depend on checkpoints: a takeover and a recovery both
// replay the WAL. The wait ends once the tail would make a takeover long.
//
// Upload buffers and the index each get half of the memory budget. Tails that occupy a
// third of the index or of the spool are checkpointed early. WaitForCapacity blocks when
// the buffers are full or checkpoints fall further behind (see policy.go). The index also
// keeps checkpointed batches while they are cached, so recent reads need no download and
// no second local copy.
//
// # Admission
//
// Objects are committed in order, so one tenant's backlog delays all others. While several
// tenants write, AdmitProduce keeps that backlog in their sockets:
//
//  1. A request waits if the backlog fills the uploadWindow, if full objects await an upload,
//     or if WaitForCapacity is about to block.
//  2. Tenants that wait are admitted by bytes and weight, at a pace that spreads the window
//     over parallel uploads.
//  3. A small request passes them if its tenant uses less than they do, or its connection less
//     than the tenant's others.
//
// A single tenant waits only when WaitForCapacity is about to block, so that its light connections can pass.
// Nothing waits during a stall or after the session. A short backlog makes objects smaller,
// down to one per Options.WALInterval. Fewer parallel uploads would save those PUTs, but
// would lose the link to the checkpoints.
//
// # Lock order
//
//	Log.checkpointing  held during a checkpoint
//	Log.publishing     held during a write of the root
//	Log.mu
//	session.mu, writer.mu, scheduler.mu
//
// # When a log is checkpointed
//
// A partition is checkpointed when its new records reach 64 MiB or the interval, at a handover, and before
// DeleteRecords. segment.bytes and retention.bytes lower the size, down to 1 MiB, and a storage limit or total
// retention down to 32 KiB. segment.ms, retention.ms, max.compaction.lag.ms and a full storage limit lower the
// age, down to 1 s. spread.go keeps the checkpoints of partitions apart.
//
// A checkpoint takes two PUTs however small it is. Unless the interval is set, less than 4 MiB of records
// therefore wait on purpose after their first minute. The wait ends after ten minutes, or once the broker has
// written 2,400 later WAL objects, which bounds what a successor must replay. Records that were taken over
// from a failed broker, or whose checkpoint has failed, do not wait.
//
// The write-ahead log gets a quarter of memory.limit, up to 512 MiB. Its recent batches also take up to half
// of cluster.cache.bytes on disk. Checkpoints start early once the batches without one take a third of that
// space, or of their index in memory. Produce requests wait if the buffers for uploads are full, or if
// checkpoints fall further behind.
//
// The numbers of concurrent checkpoints, handovers and merges are sized for 10,000 constantly written
// partitions per broker on a store that takes 150 ms per call. Retention does not wait for merges. Each merge
// holds up to 512 KiB, or one larger batch, outside the memory budgets. With SOAK=1, the tests named
// OnSlowStore check that load in virtual time, with small records and unlimited bandwidth.
package remote
