// Package storage defines the partition log interfaces, Store and Log. Package
// segment implements them on files.
//
// A log guarantees the following:
//
//  1. Appends get consecutive offsets, and batches never interleave.
//  2. Consumers see records up to the high watermark. That is the log end
//     offset, or under FlushAlways the end of the synced records.
//  3. A process crash loses no acknowledged record.
//  4. A power failure loses no acknowledged record under FlushAlways, at most
//     one interval plus the duration of an fsync under FlushInterval, and
//     whatever the kernel had not written under FlushOS.
//  5. Recovery truncates the log at the first invalid unsynced batch. The leader
//     epoch increases, so consumers can detect the truncation. A Strict log
//     fails instead if valid batches follow or if synced data is missing.
//  6. A failed fsync takes the log offline until restart.
//  7. On a full disk, appends fail and reads continue. Internal logs may use half
//     of the disk reserve. Without any free space, a start and a small metadata change
//     succeed only because they overwrite blocks that are already allocated.
//  8. Log start offset <= last stable offset <= high watermark. The last stable
//     offset passes a transaction only when its marker is committed.
//  9. Compaction keeps each key's newest committed record at its offset, across
//     any crash. It leaves offset gaps and sparse or empty batches.
//  10. A producer's sequence and open transaction, and the end of a leader epoch,
//     are known after their records are deleted, also across a restart.
package storage
