// Package producer tracks the idempotent and transactional producers of a
// partition (KIP-98, KIP-360, KIP-890). It takes batch headers and markers, detects
// duplicates, sequence gaps and stale epochs, and reports open and aborted
// transactions. It has no I/O, goroutines or clock, so any storage backend can use it.
//
// # Lost batches
//
// After a power failure or a restore, a producer's next sequence can be ahead of the log.
// Kafka returns OUT_OF_ORDER_SEQUENCE_NUMBER, from which most clients never recover. If the log
// calls AllowResume, each idempotent producer may skip ahead once (resume.go). Retries are still
// detected, because a stored batch is never ahead.
//
// # Snapshot format
//
// Integers are big-endian.
// The first part is Kafka's format. Kafka ignores the second part, which holds each
// producer's earlier batches so that a retry of any of the last five is still
// detected after a restart. The third part exists only in logs with markers.
//
//	version i16 | CRC-32C of the rest | count i32
//	count x: ID i64, epoch i16, last sequence i32, last offset i64,
//	         offset delta i32, timestamp i64, coordinator epoch i32,
//	         first offset of the open transaction i64
//	"ka" 5 0
//	count x: n u8, n x (first sequence i32, last sequence i32,
//	                    base offset i64, next offset i64, timestamp i64)
//	first abort marker i64 | offset after the last abort marker i64
//	count x: offset of the last marker i64, timestamp of the last data batch i64
//
// In a cluster, each producer has a second entry without a batch or marker. Its timestamp
// is the broker's time of the last write, or 0 if that is unknown. Readers that do not
// know such entries skip them.
//
// # Write times
//
// A single node stores those times apart. Its recovery replays up to a whole segment after the
// snapshot, and a batch does not say when it was written. A producer whose last batch is below
// the end offset, and that is not listed, has expired.
//
//	version i16 | CRC-32C of the rest | leader epoch i32 | log end offset i64
//	for each producer: ID i64, broker's time of the last write i64
package producer
