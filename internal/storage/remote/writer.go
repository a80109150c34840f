package remote

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage/remote/wal"
)

// writer uploads and commits the WAL of a session.
type writer struct {
	session *session
	filled  chan struct{} // signals that an object was opened, is awaited or is full
	stored  chan struct{} // signals that an upload has ended, or that copies are offered
	stalled atomic.Bool   // appends are rejected; changes under mu

	mu       sync.Mutex
	unsealed []*pending  // all but the last are full
	sealed   []*pending  // not yet committed, in order
	numbered int64       // the newest object
	lastSeal time.Time   // of an object that was awaited
	memory   int64       // of unsealed and sealed
	backlog  int64       // bytes of their batches
	head     walPosition // the end of what is committed and in the tails
	progress progress
	timing   uploadTiming
	limit    int64         // the walPosition.bytes at which producers wait for checkpoints
	blocked  chan struct{} // set while there is no capacity, then closed

	admission admission
	overdraft int64 // bytes added since checkpoints fell behind, with their index entries
	fast      fastState
}

// walPosition is a point in the session's WAL.
type walPosition struct {
	object int64
	bytes  int64 // of all blocks before it
}

// pending is an object on its way to being committed.
type pending struct {
	number         int64
	buffer         wal.Buffer
	memory         int64
	size           int64 // of its batches
	closed         bool  // it takes no more batches, even if its buffer has room
	hasCopies      bool  // some of its batches may be committed before it is stored
	opened, sealed time.Time
	awaited        time.Time // since when a caller waits for it; zero while all batches have copies

	// The upload sets directory and blocks, and then stored under writer.mu.
	directory wal.Directory
	blocks    []*block
	stored    bool
}

func (p *pending) full() bool { return p.closed || p.buffer.Full() }

func newWriter(s *session) *writer {
	return &writer{
		session: s, limit: s.store.o.spoolBytes() / 2, filled: make(chan struct{}, 1), stored: make(chan struct{}, 1),
		admission: admission{queue: turns.NewByteQueue(time.Now()), window: uploadWindow{bytes: maxWindow}},
		fast:      fastState{budget: newCopyBudget()},
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// add puts a stamped batch into the open object, and reports whether the log must keep a copy
// for a fast commit. The caller holds l.mu, which keeps a log's batches in order.
func (w *writer) add(l *Log, b record.Batch, claim copyClaim) (object int64, copied bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	copied = w.admitCopy(l, len(b), claim, now)
	p := w.buffer(l, b, copied)
	if !copied {
		w.await(p, now)
	}
	return p.number, copied
}

// addInherited is add for a batch that an earlier owner has committed only through etcd.
func (w *writer) addInherited(l *Log, b record.Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.await(w.buffer(l, b, true), time.Now())
}

// await has an open object sealed at the usual interval. The caller holds mu.
func (w *writer) await(p *pending, now time.Time) {
	if p.awaited.IsZero() {
		p.awaited = now
		signal(w.filled)
	}
}

// buffer adds a batch to the open object, which it returns. The caller holds mu.
func (w *writer) buffer(l *Log, b record.Batch, copied bool) *pending {
	size := int64(len(b))
	p := w.objectFor(size)
	before := p.buffer.Memory()
	p.buffer.Add(l.id, l.partition.IsInternal(), b)
	grown := p.buffer.Memory() - before
	firstCopy := copied && !p.hasCopies
	if copied {
		p.hasCopies = true
		grown += size + copyOverhead
	}
	if firstCopy || p.full() {
		signal(w.filled)
	}
	p.memory, w.memory = p.memory+grown, w.memory+grown
	p.size += size
	w.backlog += size
	w.overdraft += size + entryBytes
	w.updateCapacity()
	return p
}

// objectFor returns the object that takes the next batch. The caller holds mu.
func (w *writer) objectFor(size int64) *pending {
	probe := false
	if w.backlog >= minWindow/2 && w.takesTurns() && w.session.store.o.usesWindow() {
		probe = w.admission.window.startProbe(size, time.Now())
	}
	if n := len(w.unsealed); n > 0 {
		last := w.unsealed[n-1]
		if !probe && !last.full() {
			return last
		}
		last.closed = true
	}
	w.numbered++
	p := &pending{number: w.numbered, opened: time.Now(), closed: probe}
	w.unsealed = append(w.unsealed, p)
	return p
}

// writerStats is a snapshot of a writer. It is zero once the session has stopped.
type writerStats struct {
	head         walPosition
	memory       int64
	stalled      time.Duration // of the oldest unfinished upload
	unstored     time.Duration // age of the oldest batch that the bucket lacks
	rejecting    bool
	backpressure bool // producers wait for buffers or checkpoints, and not only for their turn
	blocked      chan struct{}
}

func (w *writer) stats() writerStats {
	if w.session.ctx.Err() != nil {
		return writerStats{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	stats := writerStats{head: w.head, memory: w.memory, blocked: w.blocked, rejecting: w.stalled.Load()}
	busyTenantsWait := !w.admission.queue.Empty() && w.almostFull()
	stats.backpressure = w.blocked != nil || busyTenantsWait
	if n := w.storedCount(); n < len(w.sealed) {
		stats.stalled = time.Since(w.sealed[n].sealed)
	}
	if p := w.oldestUnstored(); p != nil {
		stats.unstored = time.Since(p.opened)
	}
	return stats
}

// oldestUnstored returns the first object that the bucket lacks, or nil. The caller holds mu.
func (w *writer) oldestUnstored() *pending {
	if n := w.storedCount(); n < len(w.sealed) {
		return w.sealed[n]
	}
	if len(w.unsealed) > 0 {
		return w.unsealed[0]
	}
	return nil
}

// storedCount returns how many sealed objects are ready to commit. The caller holds mu.
func (w *writer) storedCount() (n int) {
	for n < len(w.sealed) && w.sealed[n].stored {
		n++
	}
	return n
}

func (w *writer) setLimit(limit int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.limit = limit
	w.updateCapacity()
}

// checkpointsBehind reports whether producers must wait for checkpoints. The caller holds mu.
func (w *writer) checkpointsBehind() bool { return w.head.bytes+w.memory >= w.limit }

// updateCapacity blocks or resumes waitForCapacity. Nothing waits during a stall, so that
// producers get its error. The caller holds mu.
func (w *writer) updateCapacity() {
	buffers := w.session.store.o.bufferBytes()
	behind := w.checkpointsBehind()
	if !behind {
		w.overdraft = 0
	}
	// Admission holds the busy tenants back, so the quiet ones can go on for a while.
	tolerated := w.admission.queue.Shared() && w.overdraft < buffers/8
	awaitsCheckpoints := behind && !tolerated
	full := awaitsCheckpoints || w.memory >= buffers
	switch block := full && !w.stalled.Load(); {
	case block && w.blocked == nil:
		w.blocked = make(chan struct{})
	case !block && w.blocked != nil:
		close(w.blocked)
		w.blocked = nil
	}
	w.admitWaiting()
}

// waitForCapacity does not check again after waking, so no caller starves. Each exceeds
// the budget by one request at most.
func (w *writer) waitForCapacity(ctx context.Context) error {
	if blocked := w.stats().blocked; blocked != nil {
		select {
		case <-blocked:
		case <-w.session.ctx.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
