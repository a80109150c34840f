// Package backup copies the data directory of a single node, running or stopped.
//
// # Consistency
//
// A process crash loses no acknowledged write, and recovery makes the logs agree: it
// finishes decided transactions, topic deletions and compaction swaps. A backup therefore
// copies exactly the files that SIGKILL would have left at one instant, the cut. It needs
// no knowledge of transactions, offsets or metadata. Whatever a write depends on was
// written before it began, so the cut has that too. The backup has no write-ahead log, so the
// broker empties its write buffers first, and bypasses them meanwhile (segment.Store.WriteThrough).
//
// The broker makes all changes through an FS, which takes the snapshot without stopping it:
//
//  1. The cut divides the calls that change files. Those that have begun are in the
//     snapshot, and later ones are not.
//  2. A later call first preserves the files that it touches, once each: it makes a hard
//     link and notes the size, or notes that the file does not exist. The store never
//     changes one file in two calls at once, so that is the file's state at the cut.
//  3. Once the earlier calls have returned, a walk preserves all other files.
//  4. The link keeps a file that is removed or replaced, and the size excludes appends. The
//     store overwrites or truncates a file only to repair it. Doing so below the noted
//     size invalidates the snapshot, and the backup fails.
//
// A write thus waits for at most one link, and the snapshot holds no descriptor. It lasts
// as long as the command's connection to the control socket. The broker never learns the
// destination: the command reads the links and writes the copy with its own permissions.
//
// The files of a stopped broker are read in place, without a lock that would keep it from
// starting. A start rewrites meta.properties first, so the backup fails if that has changed.
//
// # Completion
//
// The first file in the destination is a meta.properties whose version no release accepts.
// The command then copies, verifies every batch, recovers the logs and writes the checkpoint
// of a clean shutdown, from which "kaasd storage verify" can tell any later loss. It syncs
// everything, and only then renames the real meta.properties into place.
//
// A backup is an ordinary data directory, except that it is marked as having lost writes:
// all those after the cut. A broker that starts on it fences every transactional producer
// and makes groups rejoin, as after a power failure. Like any start, it also raises the
// leader epoch to the directory's age and skips a random number of producer IDs.
//
// # Linked backups
//
// A linked backup takes the same steps, but links the sealed segments and their indexes
// instead of copying them. The command leaves their owner, mode and modification time alone.
// Package segment explains why no broker changes them.
//
// # Records
//
// After a backup is complete, the command writes the time at which it began to
// .backup.full or .backup.linked in the data directory, in RFC 3339 form. The backup has
// these files too. MarkUploaded copies a backup's time to .backup.uploaded. The broker only
// reads them, for its metric.
package backup
