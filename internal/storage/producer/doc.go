// Package producer tracks the idempotent producers of a partition (KIP-98,
// KIP-360). It takes batch headers and detects duplicates, sequence gaps and
// stale epochs. It has no I/O, goroutines or clock, so any storage backend can
// use it.
//
// # Snapshot format
//
// Integers are big-endian, and producers are ordered by their last write. The
// first part is Kafka's format. Kafka ignores the second part, which holds each
// producer's earlier batches so that a retry of any of the last five is still
// detected after a restart.
//
//	version i16 | CRC-32C of the rest | count i32
//	count x: ID i64, epoch i16, last sequence i32, last offset i64,
//	         offset delta i32, timestamp i64, -1 i32, -1 i64
//	"ka" 5 0
//	count x: n u8, n x (first sequence i32, last sequence i32,
//	                    base offset i64, next offset i64, timestamp i64)
package producer
