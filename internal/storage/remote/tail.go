package remote

import (
	"slices"
	"sort"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/spool"
	"kaasd/internal/storage/remote/wal"
)

// entryBytes is the memory that an entry counts for, including unused capacity.
const entryBytes = 64

// block is a WAL block that tails refer to.
type block struct {
	spool.Block
	added    time.Time // when it was committed or replayed
	own      bool      // of this session, not inherited from an earlier owner
	walBytes int64     // if own, see walPosition.bytes
}

func newBlock(incarnation string, object int64, e wal.Extent) *block {
	return &block{Incarnation: incarnation, Object: object, Extent: e}
}

// entry locates one batch.
type entry struct {
	block          *block
	position, size uint32 // in the block
	next           int64  // offset after its last record
	maxTimestamp   int64
}

// entries is a run of consecutive batches.
type entries []entry

// search returns the index of the first batch that ends after offset.
func (list entries) search(offset int64) int {
	return sort.Search(len(list), func(i int) bool { return list[i].next > offset })
}

func (list entries) size() (bytes int64) {
	for _, e := range list {
		bytes += int64(e.size)
	}
	return bytes
}

// tail indexes the committed batches of a log that have no checkpoint, and some before
// them. Slice elements are never overwritten, so a copy is a consistent snapshot.
type tail struct {
	start, end int64 // offsets of batches; the head has committed all below end
	batches    entries
	archived   int   // leading batches that a checkpoint covers
	bytes      int64 // of the other batches

	// aborted has the transactions with a marker at or after start, committed or not.
	aborted []storage.AbortedTxn

	// copies has those batches from end on that have a copy. The ones below copiedEnd are
	// committed, and have no gap.
	copies    copies
	copiedEnd int64
}

func (t *tail) add(b *block, position int64, header record.Batch) {
	t.end, t.bytes = header.NextOffset(), t.bytes+header.Size()
	t.batches = append(t.batches, entry{b, uint32(position), uint32(header.Size()), t.end, header.MaxTimestamp()})
}

// unarchived returns the batches that no checkpoint covers.
func (t *tail) unarchived() entries { return t.batches[t.archived:] }

// markArchived records that a checkpoint covers the offsets below end.
func (t *tail) markArchived(end int64) {
	list := t.unarchived()
	n := list.search(end)
	t.archived, t.bytes = t.archived+n, t.bytes-list[:n].size()
}

// trim evicts the first n batches, which must be archived.
func (t *tail) trim(n int) {
	if n == 0 {
		return
	}
	t.start, t.archived = t.batches[n-1].next, t.archived-n
	t.batches, t.aborted = slices.Concat(t.batches[n:]), slices.Concat(t.abortedFrom(t.start))
}

func (t *tail) abortedFrom(offset int64) []storage.AbortedTxn {
	return t.aborted[sort.Search(len(t.aborted), func(i int) bool { return t.aborted[i].LastOffset >= offset }):]
}

// abortedIn returns the aborted transactions that overlap the offsets [from, to).
func (t *tail) abortedIn(from, to int64) (list []storage.AbortedTxn) {
	for _, txn := range t.abortedFrom(from) {
		if txn.FirstOffset < to {
			list = append(list, txn)
		}
		if txn.LastStable >= to {
			break
		}
	}
	return list
}
