// Package segment implements storage.Store and storage.Log on segment files.
//
// # Layout
//
// Partition files use Apache Kafka's names and formats where they exist, so
// Kafka's tools can read them. The directory as a whole is not interchangeable
// with Kafka's.
//
//	<data>/
//	  LOCK                          flock; contains the holder's PID. <data> is locked too
//	  meta.properties               version, cluster.id, node.id, leader.epoch,
//	                                created.ms, validated.epoch, boot.id,
//	                                all.synced, lost.writes, lost.epoch, wal.epoch,
//	                                guessed.ids, failed.flush
//	  clean                         clean shutdown marker
//	  checkpoint                    one line per log
//	  wal/                          see package wal; has no groups after a clean shutdown
//	    spare                       holds space for the metadata and a replay, but has no size; see spare.go
//	  .control/                     while the broker runs; see package control
//	  .backup.<kind>, .linked/      times of backups, and a linked one; see package backup
//	  <topic>-<partition>/
//	    partition.metadata          topic ID
//	    <base>.log                  record batches
//	    <base>.index                relative offset u32, position u32
//	    <base>.timeindex            largest timestamp so far i64, relative offset u32
//	    <base>.txnindex             per aborted transaction: version i16, then producer
//	                                ID, first, last and last stable offset as i64;
//	                                finally a CRC-32C, which Kafka's tools ignore
//	    <base>.log.cleaned          output of a running compaction pass
//	    <base>-<next>.swap          replaces the segments in that offset range
//	    cleaner-checkpoint          compact.Progress
//	    <offset>.snapshot           producer state; see package producer
//	    producer-times              when each producer last wrote; never synced
//	    leader-epoch-checkpoint     first offset of each leader epoch
//	    log-start-offset-checkpoint written by DeleteRecords and retention
//	    <base>.<position>.cut       data that recovery truncated; if the name is taken,
//	                                the leader epoch follows the position
//	  <topic>-<partition>.<uuid>-delete/   a deleted partition, or old segments; see remover
//	  <topic>-<partition>.<uuid>-stray/    a log that belongs to no topic; see sortOut
//
// Offsets in names have 20 digits, and binary integers are big-endian. Index
// entries hold the last offset of their batch.
//
// The checkpoint has a title line, one tab-separated line per log (see
// checkpointEntry), and a line with the CRC-32C of everything before it:
//
//	id partition start recoveryPoint end size epoch bytes oldest base,base,... [firstUnstable]
//
// A stale or missing checkpoint only makes recovery read more. Open and Verify also use
// it to notice missing directories, segments and batches. A topic's log that has lost its
// synced end gets a batch without records in its place, so that no offset is used twice.
// A hole above the recovery point ends the log. For a log that the checkpoint lacks, the
// newest producer snapshot stands in for the recovery point, but all batches are rewritten.
//
// # Durability
//
// A sync is an fsync of a file, or all of those of one log. A flush empties the disk's own cache, as each sync does.
//
// A log's sync persists, in order: each newly sealed segment with its indexes and
// producer snapshot; the active segment; the directory entries.
// It then advances the recovery point. Data and index files below that point
// need no verification.
//
// A commit makes a log's appends durable (commit.go). Under FlushAlways it follows each append, and
// moves the high watermark. Under FlushInterval a periodic commit follows in each interval. A commit of
// up to 64 KiB is a copy in the write-ahead log, which all logs share (wal_commit.go). Any other is a
// sync, and so is one that the WAL cannot take. On a fast disk, a caller of Wait or Sync writes the WAL itself,
// unless it has a deadline. It then does no I/O, and waits for no lock that a write holds.
//
// A log with copies stays unsynced until the WAL runs short or the periodic
// checkpoint comes (wal_release.go). Old segments are deleted or compacted only after their sync, so
// the copies always continue a file that exists.
//
// After a crash, each log is recovered from its files, gets the copies that continue it, and is synced
// (wal_replay.go). Only then does wal.epoch move past the old runs. If one log fails, all of their files
// stay for the next startup. boot.id and all.synced describe the crashed run until then too (endRecovery).
//
// A replay needs the space that the crash has taken from the segments. A recovery frees the spare file first, but cannot
// rely on its blocks. What finds no space goes to the log's write buffer, and the old files of the WAL stay until its
// sync. A log that needs a further file, or more memory than the buffers have, is offline until there is space.
//
// After a crash, a block that the disk cannot read counts as one with a wrong checksum. In a segment, it is
// reported as a loss unless the WAL replaces it.
//
// Recovery reads the leader epochs above the checkpoint's recovery point from the batches.
// So a sync does not write their file, but a checkpoint does so first (epoch_save.go). If
// that fails, the log's entry keeps its previous recovery point.
//
// Producer state outlives its batches. Before old segments are deleted, the snapshot at
// the new first segment is made durable. Only a disk without space for it reverses that order.
// Large snapshots are removed once the checkpoint covers a later one (snapshot_thinning.go).
//
// A clean shutdown syncs every log, saves indexes and snapshots for large active
// segments, writes the checkpoint, and finally writes the marker. The next
// startup rewrites meta.properties, removes the marker and loads logs lazily. A full disk only omits the marker.
//
// All logs share one leader epoch, which every startup increments. It is also at
// least the directory's age in seconds, because a restored backup does not know the
// later epochs. Clients ignore an epoch below one they have seen for a topic ID, and
// notice lost records only if the epoch changes. If the age is implausible, the epoch
// takes a random step, and created.ms is reset to match it.
//
// # Write buffers
//
// A batch whose commit will be a copy goes to its log's write buffer, and not yet to the file (write.go). So
// a request for 50 partitions costs one write, that of the WAL. A kill then needs the replay, as a power failure does.
// Only FlushAlways buffers, because the others promise that a kill loses nothing without a commit.
//
// A buffer is written when it has 64 KiB, after about a second, when the store's budget is nearly spent
// (buffer_budget.go), and before a sync, a roll, a larger batch or a backup. Reads through segmentFile see it.
// Whatever hands the file to the kernel must stop at fileSize instead of size. A log needs no
// descriptor before that write, and keeps one from then until its sync.
//
// If that write finds no space or descriptor, the log keeps the buffer and its copies in the WAL, serves reads, and
// rejects appends. After any other error it goes offline, and the WAL keeps only the files that have its copies.
//
// # Deleting old segments
//
// A power failure can undo any removal that is not synced, and btrfs does keep later ones without the
// earlier. So a deletion first makes the new log start offset durable, which costs one sync for any number of
// segments. Loading the log removes what has come back below it (leftovers.go). A gap above it is a loss.
// A disk without space for that file gets a sync of the directory after each segment instead.
//
// Up to 0.13.0, retention stored that offset only in the next checkpoint. So after a crash, a gap is also no
// loss if the topic's retention would delete everything up to its end. Recovery then deletes it.
//
// A deleted partition keeps its topic ID file until the new name of its directory is durable.
//
// # Failed syncs
//
// A sync flushes the cache of the whole disk. If that fails, the disk may have lost unsynced blocks of any
// file, and only the caller gets an error. So every later sync of the store fails too (flush_watch.go). The store rejects
// all requests, notes the failure in meta.properties, and its owner exits (failed_flush.go). It is then as if killed.
// A start goes on instead, and takes only a log offline that fails again (recoverLogs).
//
// The error can come late, after another sync has succeeded. So whatever drops a copy of a batch first waits for the
// running syncs: the checkpoint, the WAL's release, the cleaner, and the trim of an internal log to its snapshot.
// Producers do not, because that would put a backfill's syncs into every acknowledgement. If a sync has overtaken the
// failure, the store sets lost.writes.
//
// A sync that finds no space is no failed flush, and takes only its own log offline.
//
// After a failed sync, Linux marks the unwritten pages clean. They stay readable, even for the
// next process, but no later sync writes them. So recovery takes these
// steps for each segment with batches above the recovery point (recover_rewrite.go):
//
//  1. It writes those bytes over themselves. They do not change, so a crash here harms nothing.
//  2. It syncs them. A failure takes the log offline.
//  3. Only then does it verify them. A page that was evicted before step 1 thus ends the log.
//
// Every recovery does so. A failing disk may not have stored lost.writes, and a container can get
// a new boot ID while the page cache stays. A new log's partition.metadata is rewritten too. The
// other files get their name only after their sync, or are written whole at each startup.
//
// # Sharing the disk
//
// An fsync waits behind all that is in the disk's queue, and adds its whole file to it. So large reads
// and writes go to the disk in steps, for which tenants take turns (turns.Disk). A log is written in
// that way before its fsync (early_write.go). So are the cleaner's files, and fetches of what is not
// cached (cold_read.go). While a client waits for the small commits of a quiet log on a busy disk, the
// steps keep that queue shorter (commit.go).
//
// Each log reports its appends, writes and syncs to package backlog. That package decides which logs
// are written early, and whose producers wait.
//
// An early write makes nothing durable, and no sync relies on it. But the kernel reports a failed
// write only once, so an early write holds syncMu, and its error takes the log offline.
// Internal logs and writes under FlushOS take no turns.
//
// Heavy early writes also flush the disk's own cache as they go (write_cache.go). That makes nothing
// durable either.
//
// # Lost writes
//
// A power failure or a restore takes acknowledged writes from the end of any log. lost.writes
// says that this may have happened (lost_writes.go), until the coordinators have repaired their
// state. lost.epoch keeps the leader epoch of that startup. An idempotent producer whose last
// batch has a lower epoch may skip the sequences of its lost batches.
//
// # Other programs
//
// The store removes only files with the names that it gives them. A startup reads the metadata before it changes
// any partition's directory, and removes one only if the deletion of its topic ID is recorded (stray.go).
// Each periodic checkpoint and the shutdown look for files that have vanished (vanished.go).
//
// # Aborted transactions
//
// The active segment's aborts are in memory, and recovery replays them from the
// snapshot at its base. A sealed segment's are written with its other indexes.
// Snapshots record the offset range of all abort markers. Within that range, a
// missing or corrupt .txnindex is rebuilt from the log.
//
// # Compaction
//
// Before a pass, the sealed segments are synced and covered by a producer snapshot and the
// checkpoint, so recovery never derives state from cleaned batches.
//
// The cleaner writes and syncs a .cleaned file and renames it to .swap. Syncing the
// directory commits the swap. The cleaner then removes the old segments, syncs the
// directory, renames the file into place and writes its indexes. Recovery removes
// a .cleaned file and finishes a .swap.
//
// # Hard links
//
// A backup may share the files that Linkable returns, and a broker may run on either
// directory. Neither changes a shared file. Indexes and snapshots are replaced by a rename,
// and so are cleaned segments. Only recovery makes a sealed segment the last one again. If
// that segment has another link, recovery truncates a copy of it, and the next append rolls.
// Recovery also copies a shared segment instead of rewriting it. Only a disk without space for
// that copy gets the rewrite, which changes nothing but the modification time.
//
// # File descriptors
//
// Running out of descriptors does not take a log offline, unless it blocks a
// committed swap for five seconds. The store closes idle
// files, and otherwise returns a retriable error or postpones the sync. A file
// with unsynced writes must stay open. The rest of a sync opens other files. If it cannot, the log
// closes the segments that it has just synced, so a sync always frees a descriptor.
//
// When open files reach half of the descriptor limit, an append to a topic that needs another first
// syncs and closes one. For a minute after descriptors have run out, it does so from 3/16 of the limit on.
//
// # Lock order
//
//	Store.checkpointMu, Store.releasing   one checkpoint, and one release of the WAL; never both
//	Log.syncMu                            a sync or early write, the first use, a swap or a deletion of files
//	a slot of Store.turns or Store.syncs
//	writeCache.flushing                   a flush of the disk's cache
//	Log.mu                                appends, rolls and the segment list; held during writes
//	Store.propsMu, spare.mu               in that order; held during their writes
//	remover.removing                      a removal
//	segment.mu, segment.idxMu             the open file and its reference count; the live index
//	committer.mu, groupCommit.mu          in that order
//
// The other locks come last: Store.mu, fileCache.mu, indexCache.mu, positionCache.mu,
// remover.mu, writeCache.mu, flushWatch.mu, wal.Writer.mu, WaiterSet.mu, and writeBuffer.mu before bufferBudget.mu.
// The backlog follows committer.mu, and precedes only the locks of Store.turns.
// Two paths go against this order and use TryLock: fileCache locks a segment to
// close it, and producer.Limiter locks another log to evict a producer. The WAL's writer
// waits for no lock of a Log.
//
// Reads of a loaded log take neither Log lock. The segment list is copy-on-write,
// and a deleted segment stays open until its last reader releases it. Writers
// publish a segment's visible size before the high watermark and readers load
// them in the opposite order, so a reader finds every batch below the watermark.
package segment
