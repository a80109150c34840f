package remote

import (
	"io"
	"iter"
	"sort"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// batchCopy is a batch that stays in memory until the head passes its object.
type batchCopy struct {
	record.Batch
	object int64 // 0 for an inherited batch
}

// copies is a list of batches in the order of their offsets. It implements storage.Records.
type copies []batchCopy

var _ storage.Records = copies(nil)

// search returns the index of the first batch that ends after offset.
func (list copies) search(offset int64) int {
	return sort.Search(len(list), func(i int) bool { return list[i].NextOffset() > offset })
}

// between returns the batches that end after from, and at or before to.
func (list copies) between(from, to int64) copies { return list[list.search(from):list.search(to)] }

func (list copies) size() (bytes int64) {
	for _, b := range list {
		bytes += b.Size()
	}
	return bytes
}

// high returns the high watermark.
func (t *tail) high() int64 { return max(t.end, t.copiedEnd) }

// committedCopies returns the batches from end to the high watermark.
func (t *tail) committedCopies() copies { return t.copies[:t.copies.search(t.high())] }

// nextCopies returns the uncommitted copies, unless a batch without a copy precedes them.
func (t *tail) nextCopies() copies {
	list := t.copies[t.copies.search(t.high()):]
	if len(list) == 0 || list[0].BaseOffset() != t.high() {
		return nil
	}
	return list
}

// readCopies serves a read from end on. No aborted transaction overlaps the result of a
// read_committed one, because the head would have committed its marker and all before it.
func (t *tail) readCopies(r storage.Read, limit int64) storage.Slice {
	list := t.copies.between(r.Offset, limit)
	n, size := 0, 0
	for ; n < len(list); n++ {
		size += len(list[n].Batch)
		required := n == 0 && r.AtLeast1
		if size > r.MaxBytes && !required {
			break
		}
	}
	if n == 0 {
		return storage.Slice{}
	}
	return storage.Slice{Records: list[:n], Next: list[n-1].NextOffset()}
}

// addCopies continues a read that has reached end. A fetch that has waited for its min_bytes
// would otherwise leave the last second of records to the next one, which waits again.
func (t *tail) addCopies(s *storage.Slice, r storage.Read, limit int64) {
	if limit <= t.end {
		return
	}
	rest := t.readCopies(storage.Read{Offset: t.end, MaxBytes: r.MaxBytes - s.Records.Size()}, limit)
	if rest.Records != nil {
		s.Records = joined{s.Records, rest.Records}
		s.Next = rest.Next
	}
}

// Size implements storage.Records.
func (list copies) Size() int { return int(list.size()) }

// Release implements storage.Records.
func (copies) Release() {}

// WriteTo implements storage.Records.
func (list copies) WriteTo(w io.Writer) (written int64, err error) {
	for _, b := range list {
		n, err := w.Write(b.Batch)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Headers implements storage.Records.
func (list copies) Headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for _, b := range list {
			if !yield(b.Batch[:record.HeaderSize], nil) {
				return
			}
		}
	}
}

// Narrow implements storage.Records.
func (list copies) Narrow(skip, size int) storage.Records {
	for skip > 0 {
		skip -= len(list[0].Batch)
		list = list[1:]
	}
	n := 0
	for ; size > 0; n++ {
		size -= len(list[n].Batch)
	}
	return list[:n]
}
