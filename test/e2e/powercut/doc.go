// Package powercut cuts the power of a single node whose data is on a real file system.
//
// The data directory is on a loop-mounted ext4, XFS or btrfs image. A cut kills the broker, shuts the
// file system down without flushing, and mounts it again. That discards the page cache and the
// uncommitted journal. It does not model a disk that loses or reorders writes in its own cache at a cut.
//
// With no setting, the tests check that:
//
//   - A cut takes no acknowledged record, offset or transaction, and nothing that a consumer has read.
//     An open transaction continues, and an idempotent producer gets no error.
//   - The broker then reports no loss in the metrics of its alerts, and leaves a .cut file only for a torn
//     append that it has never acknowledged.
//   - That also holds for new, rolled, compacted and trimmed logs, deleted topics, reused files of the
//     write-ahead log, a full disk, few file descriptors, and further cuts and kills during the replay.
//   - Expired segments leave no gap.
//   - On ext4 and XFS, a broker starts on a volume that was filled after the cut, serves its records, and
//     deletes a topic.
//   - A broker that is not root serves every record after a kill on a volume that root has filled, and stops there with status 0.
//   - A segment that cannot be written takes only its own partition offline.
//
// With log.flush=interval and os, a log loses only a tail, and no committed offset lies beyond its end.
// Under "interval", transactions stay whole. Under "os" something must be lost, or the cuts test nothing.
//
// A sync fails for real on an image in a full tmpfs, as on a thin-provisioned volume.
//
// On a modeled disk, a flush fails and loses a cached block of a segment or of the group log. The broker exits,
// and its next start has every record. An unreadable block of the write-ahead log stops no start. While a fast disk
// hangs, an offset commit ends at its deadline, and the goroutines stay level.
//
// On a slow disk, the light producers of a team keep up beside its backfill, and the first records of
// 2,000 partitions take so few flushes that no client repeats them.
//
// With flushes of 1, 10 and 30 ms, real producers, consumers, share groups and Kafka Streams keep up, and
// store and read each record once. A stall evicts no group member, and exhausts no container's memory.
//
// The tests need SOAK=1, Linux and root. A kernel that cannot shut down btrfs skips the cuts on it.
package powercut
