// Package archive stores the checkpointed part of a cluster's logs in a bucket. It
// reads them through a disk cache and applies retention, merging and compaction.
//
// A log is a list of immutable segments, named by an immutable manifest. Every change
// uploads its segments, then a manifest, and then calls LogOptions.Publish. Until that
// call takes effect nothing refers to the new objects, so a crash leaves only orphans.
// No name is written twice, which makes a PUT that is applied late harmless. A manifest
// describes only committed batches, even if it is never published.
//
// # Formats
//
//	log/<topic ID>/<partition>/<epoch>-<sequence>-<incarnation>.segment
//	log/<topic ID>/<partition>/<epoch>-<sequence>-<incarnation>.manifest
//
// A segment is record batches followed by an index. The index divides the batches into
// blocks of at most 4 MiB, or of one larger batch. A block is the unit of downloading,
// verifying and caching. The segments of a log are adjacent, and each has a batch that
// ends at its next offset.
//
// An index and a manifest are each a version byte (1), fields, and a big-endian CRC-32C
// of both. Numbers are zigzag varints. Lists and byte strings start with their length.
//
//	index:    blocks:   size, next offset, largest timestamp, CRC-32C
//	          aborted:  producer ID, first offset, last offset, last stable offset
//	manifest: start, end, first unstable offset, compacted offset, validated epoch,
//	          first dirty offset, cleaner goal, delete horizon, producer snapshot
//	          epochs:   epoch, first offset
//	          segments: incarnation, epoch, sequence, base offset, next offset, size,
//	                    CRC-32C of the first block, first timestamp, largest timestamp,
//	                    first write, last write, first aborted offset, merge level
//
// # Downloads
//
// Blocks and indexes each have a cache, whose downloads are divided among tenants
// (load_queue.go). A call's context says whose turns it takes (reader.go). Manifests, and
// the small segments that a merge reads into memory, take no turns.
//
// # Cache
//
// The cache is in data.dir and is emptied at startup. The broker then lowers cluster.cache.bytes to three
// quarters of the free space if necessary, and logs that. It needs 32 MiB to start, and evicts cached data if
// other files leave less than 8 MiB; log.disk.reserve does not apply. With data.dir=:memory: it takes up to 64
// MiB on top of the memory budgets.
//
// The leader downloads segments in blocks of up to 4 MiB, verifies them, and keeps the most recently used in
// half of cluster.cache.bytes. The other half holds recent records. Consumers share downloads: a block that
// two tenants want starts at the earlier of their turns. The leader reads ahead in the reader's turns. Blocks
// that are being downloaded or sent are not evicted, so the cache can briefly exceed its size.
//
// The cache's indexes count against the index cache budget. Two things are outside the memory budgets:
// manifests, at about 100 bytes per segment plus a copy of the producer state, and the names of objects that
// await deletion, at most about 20 MiB.
//
// # Merging, retention and compaction
//
// The leader merges 16 adjacent segments below 64 MiB into one, then 16 such results, and so on. It takes
// fewer if the result would span more than segment.ms, or exceed segment.bytes, 128 MiB or 1/16 of
// cluster.cache.bytes.
//
// So that evenly written partitions do not merge together, each waits for up to 15 more segments. The number
// follows from its topic ID and partition number. A partition thus has up to 31 segments for each round of
// merging, or about 3 kB of its manifest, and keeps them if it falls idle.
//
// Retention and compaction follow the rules of a single node. Each checkpoint closes a segment, so both can
// remove a record as soon as it is checkpointed. Set min.compaction.lag.ms if consumers must see every recent
// version of a key. A compaction pass downloads and uploads the whole cleanable part of its partition.
//
// # Concurrency
//
// Readers load the current manifest and take no lock of the log. Log.updating orders
// the changes to a manifest. Segments are uploaded before it is taken, so a long merge
// does not delay a checkpoint. The mutexes of the package are never nested.
package archive
