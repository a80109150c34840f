// Package wal is the write-ahead log of a single node. It makes the small appends of many logs
// durable with one write and one flush of the disk.
//
// A log keeps each batch in its write buffer or its segment. A commit copies the batches that are not durable
// yet into a group. The copies are read only after a crash, so the WAL needs no index.
//
// # Format
//
// The files are <data>/wal/<leader epoch>-<number>.wal. They consist of blocks of 4 KiB, and their
// integers are big-endian.
//
//	first block  CRC-32C u32, salt u64, released u64
//	group        CRC-32C u32, length u32, salt u64, sequence u64, previous u64, entries
//	entry        topic ID, partition u32, base offset u64, next offset u64, size u32,
//	             starts a segment u8, length of the topic u8, topic, batches
//
// A checksum covers the rest of its header or group. Sequence numbers count the groups of one run from
// 1, and previous is that of the last group that has succeeded.
//
// # Invariants
//
//  1. A log's copies continue what is durable in its own files or in earlier copies. So a replay can
//     append them by offset. It never learns a file name or a position, which compaction reuses.
//  2. A group fills whole blocks, so a torn write cannot reach an acknowledged group.
//  3. Each use of a file has its own random salt, which clients never see. So neither an old group nor
//     a record's value passes for a group.
//  4. One group is written at a time. Only the last one can thus be torn, and it was never
//     acknowledged. A missing group that a valid one names as previous is damage.
//  5. A group that fails commits nothing, and ends the use of its file. It may be on the disk all the
//     same. That is harmless, because its logs have those batches too.
//  6. Files are released in order, each once its logs have synced what it has of them. The release
//     syncs a first block with a new salt, before any old group is overwritten. That block names the
//     last released group, so the released ones do not count as damage.
//  7. A file with the only durable copy of an offline log is never released. It stays for the next
//     start, and counts against the WAL's size.
//  8. A file's first block and its name are durable before it gets a group. If that block is invalid
//     later, the first group stands in for it. A longer file that lacks both is damaged.
//  9. The caller records durably which runs it has replayed, before it removes their files. A crash
//     could otherwise leave some of them, which would look like damage.
//  10. Before a group is written, the caller tries to hold the disk space that a replay of it needs.
//
// # Speed
//
// Files are reused, because a sync of blocks that have been written before changes no metadata. That
// takes one operation of the disk instead of three or more. While a file grows, a small group writes
// zeros ahead of itself for the same reason. If there are many tiny groups, the next file gets its zeros
// in the background instead (prepare.go).
package wal
