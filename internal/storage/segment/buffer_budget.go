package segment

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/ctxtime"
)

const (
	maxBufferedBytes = 32 << 20
	// bufferTime is how long batches stay in a write buffer, as long as their file can stay open. So the files of a
	// quiet broker are complete, and its buffers take no memory.
	bufferTime = time.Second
)

// bufferBudget bounds the memory of a store's write buffers. It is safe for concurrent use.
type bufferBudget struct {
	store *Store
	limit int64         // bytes
	wake  chan struct{} // there is a first buffer, or the budget is nearly spent
	holds atomic.Int32  // see WriteThrough

	mu      sync.Mutex
	bytes   int64
	buffers map[*writeBuffer]int // the capacity of each
}

func newBufferBudget(s *Store) *bufferBudget {
	limit := min(maxBufferedBytes, s.o.MaxUnwrittenBytes/4)
	return &bufferBudget{store: s, limit: limit, wake: make(chan struct{}, 1), buffers: map[*writeBuffer]int{}}
}

// mayDelay reports whether a batch may be in a buffer before it is in its file. The next start must then expect
// that only the WAL has it.
func (w *bufferBudget) mayDelay() bool {
	return w.holds.Load() == 0 && w.store.props.Load().allSynced
}

// grow reports whether a buffer may grow from one capacity to another.
func (w *bufferBudget) grow(b *writeBuffer, from, to int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := w.bytes + int64(to-from)
	if w.bytes == 0 || next > w.limit*3/4 {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
	if next > w.limit {
		return false
	}
	w.bytes, w.buffers[b] = next, to
	return true
}

func (w *bufferBudget) remove(b *writeBuffer, capacity int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bytes -= int64(capacity)
	delete(w.buffers, b)
}

func (w *bufferBudget) used() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytes
}

// largestFirst returns the logs that have a buffer.
func (w *bufferBudget) largestFirst() []*Log {
	w.mu.Lock()
	sizes := maps.Clone(w.buffers)
	w.mu.Unlock()
	var logs []*Log
	for _, b := range slices.SortedFunc(maps.Keys(sizes), func(a, b *writeBuffer) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a.log.serial, b.log.serial))
	}) {
		logs = append(logs, b.log)
	}
	return logs
}

// run writes buffers when they are old, and the largest when the budget is nearly spent. No producer thus waits
// for the file of another log. If this falls behind, an append that finds no memory writes to its own file.
func (w *bufferBudget) run(ctx context.Context) {
	var old <-chan time.Time // nil while there is no buffer
	for {
		select {
		case <-ctx.Done():
			return
		case <-old:
			old = nil
			w.writeOld()
		case <-w.wake:
			w.writeLargest(ctx)
		}
		if old == nil && w.used() > 0 {
			old = time.After(bufferTime)
		}
	}
}

// writeOld writes the buffers, as long as descriptors are plentiful. The others wait for their log's sync.
func (w *bufferBudget) writeOld() {
	files := w.store.files
	for _, l := range w.largestFirst() {
		l.tryEmptyBuffer(files.n.Load() < int64(files.max/2))
	}
}

func (w *bufferBudget) writeLargest(ctx context.Context) {
	if w.used() <= w.limit*3/4 {
		return
	}
	forEach(w.largestFirst(), syncConcurrency, func(l *Log) {
		if w.used() <= w.limit/2 || ctx.Err() != nil {
			return
		}
		if w.store.files.isScarce() { // a file must stay open from its write to its sync
			_ = l.sync(true) // it logs its errors
		}
		l.tryEmptyBuffer(!w.store.files.isScarce())
	})
	if w.used() > w.limit*3/4 { // writes fail, so each append would wake this loop
		ctxtime.Sleep(ctx, bufferTime/10)
	}
}

// tryEmptyBuffer is emptyBuffer unless the log is busy. Without mayOpen, it takes no further descriptor.
func (l *Log) tryEmptyBuffer(mayOpen bool) {
	if !l.mu.TryLock() {
		return
	}
	defer l.mu.Unlock()
	if seg := l.last(); seg != nil && (mayOpen || seg.pinned.Load() || seg.fileSize() == seg.size.Load()) {
		_ = l.emptyBuffer() // it logs its errors
	}
}

// WriteThrough writes all buffers, and has each append written at once until resume is called. The files then have
// every acknowledged batch, as a backup needs. The caller must call resume even after an error.
func (s *Store) WriteThrough() (resume func(), err error) {
	s.bufferBudget.holds.Add(1)
	// An append that has missed the change holds its log's lock, and may not have a buffer yet.
	for _, l := range s.all() {
		if seg := l.last(); seg != nil && seg.fileSize() < seg.size.Load() && s.files.isScarce() {
			_ = l.sync(true) // so that its file can be closed; emptyBuffer returns the error
		}
		l.mu.Lock()
		err = errors.Join(err, l.emptyBuffer(), l.drainOfflineBuffer())
		l.mu.Unlock()
	}
	return func() { s.bufferBudget.holds.Add(-1) }, err
}

// drainOfflineBuffer writes the buffer of an offline log, which emptyBuffer skips. The WAL may have committed its
// batches during the sync that then failed. A file that another program has removed or replaced is left alone:
// that loss has been reported, and must not prevent the backup of other logs. The caller holds mu.
func (l *Log) drainOfflineBuffer() error {
	seg := l.last()
	if l.failed.Load() == nil || l.deleted.Load() || seg == nil || seg.fileSize() == seg.size.Load() || seg.checkFile() != nil {
		return nil
	}
	return l.drainBuffer(seg)
}
