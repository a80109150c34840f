// Package wal defines the formats of a cluster's write-ahead logs. Each incarnation
// of a broker has one WAL: a sequence of objects, numbered from 1, with the batches
// of all the logs that it owns.
//
// # Keys
//
//	head/<incarnation>   the last committed object
//	floor/<incarnation>  the first object that may hold batches without a checkpoint
//	log/<topic ID>/<partition>  a Root, as JSON with a version field
//	fast/<incarnation>/<object>-<sequence>  copies of batches, the newest of which is in that object
//
// A head or floor is "<version>:<20 digits>", so that etcd can compare it as bytes. The
// numbers in a key also have 20 digits. Only a cluster of version 4 or later has copies:
//
//	copies     version u8 | (topic ID [16] | partition i32 | batch)... | CRC-32C u32
//
// # Objects
//
// An object is named wal/<incarnation>/<20 digits>. Integers are big-endian.
//
//	object     "KWAL" | version u16 | size of the directories u32 | CRC-32C u32 |
//	           directories | blocks
//	directory  object number u64 | position of its first block u32 | size u32 | entries
//	entry      CRC-32C of the block u32 | size u32 | runs
//	run        topic ID [16] | partition i32 | size u32 | batch headers
//
// Each size counts the bytes of the field after it. The first checksum covers the
// directories. Control batches appear whole in place of their headers, so producer
// state can be rebuilt without reading any block.
//
// A block is about 1 MiB of whole batches, grouped by log. It is the unit of
// downloading, verifying and caching. Coordinator logs have blocks of their own,
// because a new coordinator must read its log before it can serve.
//
// The last directory is the object's own. Every 32nd object also repeats those of
// the 31 objects before it, as far as they fit in 4 MiB, which makes a takeover quick.
// The others repeat the previous directory, up to 32 KiB, which limits the effect of
// damage. Readers accept any number of earlier directories.
package wal
