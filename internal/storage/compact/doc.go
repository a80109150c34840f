// Package compact implements log compaction on streams of record batches. It does
// no file I/O: a storage backend provides its logs through the Log interface.
//
// A pass maps each key in the dirty part of a log to its newest offset, until the
// map is full. It then rewrites the log up to that point, oldest segments first,
// and finally saves its Progress. A crash at any step only repeats work.
//
// A pass removes:
//
//   - records with a newer record of the same key, or without a key;
//   - the records of aborted transactions;
//   - tombstones, and markers whose transaction has no batches left, once their
//     delete horizon has passed. The first pass that sees them sets it (KIP-534).
//
// It keeps, even without records, the last batch of each tracked producer and of
// each rewritten segment. A segment thus always ends where the next one begins,
// which lets recovery tell compaction from data loss.
//
// A pass joins small segments. With retention.ms, the result spans about segment.ms at most,
// so that new records do not keep old ones from expiring.
//
// The tenant with the least recent cleaning time goes first. Between two segments, a pass
// lends its thread to such a tenant. A tenant at its storage limit is cleaned at any dirty ratio.
package compact
