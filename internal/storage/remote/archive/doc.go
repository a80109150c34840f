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
// # Concurrency
//
// Readers load the current manifest and take no lock of the log. Log.updating orders
// the changes to a manifest. Segments are uploaded before it is taken, so a long merge
// does not delay a checkpoint. The mutexes of the package are never nested.
package archive
