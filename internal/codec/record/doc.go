// Package record reads, validates and builds record batches. A batch has the
// same format on the wire and on disk, so the broker validates it once, on
// produce, and then treats it as opaque bytes.
//
// A batch of magic 2 (KIP-98), big-endian:
//
//	 0        8    12    16 17    21   23       27        35        43
//	+--------+----+-----+--+-----+----+--------+---------+---------+---
//	| base   |len |epoch|mg| crc |attr| last   | base    | max     |
//	| offset |    |     |2 |     |    | delta  | time    | time    |
//	+--------+----+-----+--+-----+----+--------+---------+---------+---
//	43          51     53         57     61
//	---+--------+------+----------+------+-------------------+
//	   | prod.  |prod. | base     |count | records, in one   |
//	   | id     |epoch | sequence |      | compressed block  |
//	---+--------+------+----------+------+-------------------+
//
// len counts the bytes after it, so a batch has len+12 bytes. crc is the CRC-32C
// of everything from attr on, which lets the broker set the base offset and the
// leader epoch without recomputing it. The bits of attr are:
//
//	0-2 codec   3 append time   4 transactional   5 control   6 delete horizon
//
// The numbers in a record are zigzag varints, except for the unused attr byte:
//
//	size | attr | time delta | offset delta | key size, key | value size, value | headers
//	headers: count, then for each: key size, key | value size, value
//
// A key, value or header value of size -1 is null.
//
// Malformed records never cause a panic. Validate does not retain its input, and
// normally allocates only for errors and recompression. Validate and Batch.Times
// hold a bounded part of a decompressed batch in memory; pool.go defines the
// limits on size and concurrency.
package record
