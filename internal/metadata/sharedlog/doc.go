// Package sharedlog keeps the metadata log of a cluster in etcd. Every broker reads it,
// and any broker may append. Payloads are opaque to this package.
//
// # Format
//
//	key    meta-end                      the Head, as big-endian int64 fields
//	key    meta/<n>                      entry n: flags (1 byte), random ID (16), payload
//	object meta/<generation>-<n>-<ID>    the payload of entry n, if above 512 KiB
//	object image/<generation>-<n>-copy   a snapshot that includes the entries below n
//	object journal/<generation>-<n>-<m>  the payloads of entries m to n-1, each after its
//	                                     size (uint32). If they begin with a snapshot, the
//	                                     word "snapshot" replaces m
//
// Each value and object starts with a version byte (1) and ends with a CRC-32C.
// Numbers in names have 20 digits, so that names sort by age.
//
// # Appending
//
// One transaction writes an entry and the head, on the condition that the head is still
// the one that the writer has applied. A head never repeats, so a transaction that is
// retried, delayed or sent by a paused broker takes effect at most once, and only on
// the state that it was planned for. The log therefore needs no lease. After a lost
// reply the writer repeats the transaction, and recognizes its entry by the ID.
//
// # Snapshots
//
// A snapshot is an entry that restates all earlier ones. Its transaction deletes the
// entries before the previous snapshot, so a reader that lags a little keeps its place.
// Readers skip snapshots unless they are starting or their next entry is gone.
//
// # The log in the bucket
//
// The newest copy and the journal after it survive the loss of etcd. A broker calls Save
// before it acknowledges anything that depends on an entry. It relies on no other broker
// for that: its first journal object begins with a snapshot, and each later one continues
// the one before. The journal holds only committed entries, so overlapping objects agree.
// A starting broker rejects an etcd that has lost any of them.
//
// Replace starts a new generation, for import and recovery. The objects of
// an older generation are obsolete, even if they arrive late.
//
// # Lock order
//
// Log.reading, Log.mu, the locks of the ApplyFunc. Save takes none of them.
package sharedlog
