package remote

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/remote/spool"
	"kaasd/internal/storage/remote/wal"
)

const (
	maxUploads = 8

	// idleLinger lets the batches of one request, or of a burst, share an object.
	idleLinger = time.Millisecond
)

// writer uploads and commits the WAL of a session.
type writer struct {
	session *session
	filled  chan struct{} // signals that an object was opened or is full
	stored  chan struct{} // signals that an upload has ended
	stalled atomic.Bool   // appends are rejected; changes under mu

	mu       sync.Mutex
	unsealed []*pending // all but the last are full
	sealed   []*pending // not yet committed, in order
	lastSeal time.Time
	memory   int64       // of unsealed and sealed
	backlog  int64       // bytes of their batches
	head     walPosition // the end of what is committed and in the tails
	progress progress
	timing   uploadTiming
	limit    int64         // the walPosition.bytes at which producers wait for checkpoints
	blocked  chan struct{} // set while there is no capacity, then closed

	admission admission
	overdraft int64 // bytes added since checkpoints fell behind, with their index entries
}

// walPosition is a point in the session's WAL.
type walPosition struct {
	object int64
	bytes  int64 // of all blocks before it
}

// pending is an object on its way to being committed.
type pending struct {
	buffer         wal.Buffer
	memory         int64
	size           int64 // of its batches
	closed         bool  // it takes no more batches, even if its buffer has room
	opened, sealed time.Time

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
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// add copies a stamped batch to the open object. The caller holds l.mu, which keeps a
// log's batches in order.
func (w *writer) add(l *Log, b record.Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	size := int64(len(b))
	p := w.objectFor(size)
	p.buffer.Add(l.id, l.partition.IsInternal(), b)
	if p.memory == 0 || p.full() {
		signal(w.filled)
	}
	grown := p.buffer.Memory() - p.memory
	p.memory, w.memory = p.memory+grown, w.memory+grown
	p.size += size
	w.backlog += size
	w.overdraft += size + entryBytes
	w.updateCapacity()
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
	p := &pending{opened: time.Now(), closed: probe}
	w.unsealed = append(w.unsealed, p)
	return p
}

// interval returns the time between objects that are not full. The caller holds mu.
func (w *writer) interval() time.Duration { return w.timing.interval(w.session.store.o.WALInterval) }

// runUploads seals and uploads objects until the session ends. While all uploads are
// busy, the open object keeps growing.
func (w *writer) runUploads() {
	defer w.resumeAdmission() // waiting producers must learn that the session has ended
	var encoder wal.Encoder
	slots := semaphore.NewWeighted(maxUploads)
	for slots.Acquire(w.session.ctx, 1) == nil {
		p, due := w.seal()
		for ; p == nil; p, due = w.seal() {
			select {
			case <-due:
			case <-w.filled:
			case <-w.session.ctx.Done():
				return
			}
		}
		o := encoder.Encode(&p.buffer)
		w.session.spawn(func() {
			defer slots.Release(1)
			w.upload(p, o)
		})
	}
}

// seal returns the next object to upload. If there is one that is not due yet, it
// returns a timer instead.
func (w *writer) seal() (*pending, <-chan time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.unsealed) == 0 {
		return nil, nil
	}
	p, now := w.unsealed[0], time.Now()
	wait := max(w.interval()-now.Sub(w.lastSeal), idleLinger-now.Sub(p.opened))
	if wait > 0 && !p.full() {
		return nil, time.After(wait)
	}
	p.sealed, w.lastSeal = now, now
	w.unsealed, w.sealed = w.unsealed[1:], append(w.sealed, p)
	w.admitWaiting()
	return p, nil
}

// upload stores an object in the bucket and in the spool.
func (w *writer) upload(p *pending, o *wal.Object) {
	s := w.session
	p.directory = o.Directory
	var cached []*spool.Block
	for _, described := range o.Blocks {
		b := newBlock(s.Incarnation, o.Number, described.Extent)
		p.blocks, cached = append(p.blocks, b), append(cached, &b.Block)
	}
	var tasks sync.WaitGroup
	var saved bool
	tasks.Go(func() { saved = s.saveMetadata() }) // without their topic, a recovery could not return the records
	tasks.Go(func() {
		if err := s.spool.Put(cached, o.Batches()); err != nil {
			s.report(opCache, err) // readers download the blocks instead
		}
	})
	stored := w.put(o)
	tasks.Wait()
	p.buffer.Free()
	if !stored || !saved {
		return
	}
	s.store.metrics.objects.Inc()
	s.store.metrics.bytes.Add(float64(o.Size()))
	w.mu.Lock()
	defer w.mu.Unlock()
	p.stored = true
	now := time.Now()
	w.timing.observe(now.Sub(p.sealed))
	if w.session.store.o.usesWindow() {
		w.admission.window.observe(p.size, now.Sub(p.sealed), now)
	}
	signal(w.stored)
}

// saveMetadata repeats Options.SaveMetadata until it succeeds or the session ends.
func (s *session) saveMetadata() (saved bool) {
	return s.retry(s.ctx, opUpload, func() error { return s.store.o.SaveMetadata(s.ctx) }) == nil
}

// put repeats the upload of o until it succeeds or the session ends. A slow attempt
// delays all later commits, so others race it. None reads o after put has returned.
func (w *writer) put(o *wal.Object) bool {
	s := w.session
	ctx, cancel := context.WithCancel(retry.OnThrottled(s.ctx, w.pauseEarlyHedges))
	defer cancel()
	var stored atomic.Bool
	attempt := func() {
		defer cancel()
		err := s.retry(ctx, opUpload, func() error {
			return s.store.o.Bucket.Put(ctx, wal.ObjectName(s.Incarnation, o.Number), o, o.Size())
		})
		if err == nil {
			stored.Store(true)
		}
	}
	w.mu.Lock()
	early, late := w.timing.hedgeDelays()
	w.mu.Unlock()

	var attempts sync.WaitGroup
	attempts.Go(attempt)
	if ctxtime.Sleep(ctx, early) && w.spendEarlyHedge() {
		s.store.metrics.hedges.Inc()
		attempts.Go(attempt)
	}
	if ctxtime.Sleep(ctx, late-early) {
		s.store.metrics.hedges.Inc()
		attempts.Go(attempt)
	}
	attempts.Wait()
	return stored.Load()
}

func (w *writer) spendEarlyHedge() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.timing.spendEarlyHedge(time.Now())
}

func (w *writer) pauseEarlyHedges() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timing.pausedUntil = time.Now().Add(hedgePause)
}

// writerStats is a snapshot of a writer. It is zero once the session has stopped.
type writerStats struct {
	head         walPosition
	memory       int64
	stalled      time.Duration // of the oldest unfinished upload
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
	return stats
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
