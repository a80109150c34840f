package segment

import (
	"sync"
	"sync/atomic"
)

// maxTailBytes bounds the memory of all tails. Commits beyond it are read from their segments.
const maxTailBytes = 4 << 20

// tail holds a log's latest batches for its next commit through the WAL. Reading them from the segment
// could stop the commits of all logs, because XFS lets a read wait for a blocked write to the same file.
type tail struct{ batches []byte }

// tails provides a store's tails. It is safe for concurrent use.
type tails struct {
	bytes atomic.Int64 // the capacity of those in use
	free  sync.Pool
}

// add returns t with a further batch. t may be nil. If the batch does not fit, add frees t and returns nil, so a
// tail always ends with the log.
func (ts *tails) add(t *tail, batch []byte) *tail {
	size := len(batch)
	if t != nil {
		size += len(t.batches)
	}
	if size > maxCopyBytes || ts.bytes.Load() >= maxTailBytes {
		ts.put(t)
		return nil
	}
	counted := 0
	if t != nil {
		counted = cap(t.batches)
	} else if t, _ = ts.free.Get().(*tail); t == nil {
		t = new(tail)
	}
	t.batches = append(t.batches, batch...)
	ts.bytes.Add(int64(cap(t.batches) - counted))
	return t
}

// put frees t, which may be nil.
func (ts *tails) put(t *tail) {
	if t == nil {
		return
	}
	ts.bytes.Add(-int64(cap(t.batches)))
	t.batches = t.batches[:0]
	ts.free.Put(t)
}

// last returns the final size bytes, or nil if t has fewer.
func (t *tail) last(size int64) []byte {
	if t == nil || int64(len(t.batches)) < size {
		return nil
	}
	return t.batches[int64(len(t.batches))-size:]
}
