package remote

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/remote/spool"
	"kaasd/internal/storage/remote/wal"
)

const (
	maxUploads = 8

	// idleLinger lets the batches of one request, or of a burst, share an object.
	idleLinger = time.Millisecond
)

// interval returns the time between objects that are not full. The caller holds mu.
func (w *writer) interval() time.Duration { return w.timing.interval(w.session.store.o.WALInterval) }

// runUploads seals and uploads objects until the session ends, and those with copies for a
// little longer. While all uploads are busy, the open object keeps growing.
func (w *writer) runUploads() {
	defer w.resumeAdmission() // waiting producers must learn that the session has ended
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	context.AfterFunc(w.session.ctx, func() {
		// If etcd has lost its data, these uploads are all that is left of acknowledged records.
		if w.holdsCopies() && ctxtime.Sleep(ctx, finalUploadTime) {
			w.session.store.log.Warn("cannot upload the last fast commits; only etcd has them until another broker has taken over")
		}
		cancel()
	})
	var uploads sync.WaitGroup
	defer uploads.Wait()

	var encoder wal.Encoder
	slots := semaphore.NewWeighted(maxUploads)
	for slots.Acquire(ctx, 1) == nil {
		p := w.nextObject()
		if p == nil {
			return
		}
		o := encoder.Encode(&p.buffer)
		uploads.Go(func() {
			defer slots.Release(1)
			w.upload(ctx, p, o)
		})
	}
}

// holdsCopies reports whether the bucket may lack a batch that has a copy.
func (w *writer) holdsCopies() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return anyCopies(w.sealed[w.storedCount():]) || anyCopies(w.unsealed)
}

func anyCopies(objects []*pending) bool {
	return slices.ContainsFunc(objects, func(p *pending) bool { return p.hasCopies })
}

// nextObject waits until an object is due, and seals it. It returns nil once the session
// has ended and all objects with copies are sealed.
func (w *writer) nextObject() *pending {
	for {
		ended := w.session.ctx.Err() != nil
		p, due := w.seal(ended)
		if p != nil || ended {
			return p
		}
		select {
		case <-due:
		case <-w.filled:
		case <-w.session.ctx.Done():
		}
	}
}

// seal returns the next object to upload. If there is one that is not due yet, it
// returns a timer instead.
func (w *writer) seal(ended bool) (*pending, <-chan time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.unsealed) == 0 || ended && !anyCopies(w.unsealed) {
		return nil, nil
	}
	p, now := w.unsealed[0], time.Now()
	if wait := w.untilDue(p, now); wait > 0 && !p.full() && !ended {
		return nil, time.After(wait)
	}
	p.sealed = now
	if !p.awaited.IsZero() { // an upload that nobody waits for must not delay the next one
		w.lastSeal = now
	}
	w.unsealed, w.sealed = w.unsealed[1:], append(w.sealed, p)
	w.admitWaiting()
	return p, nil
}

// untilDue returns how long an object stays open unless it fills up. The caller holds mu.
func (w *writer) untilDue(p *pending, now time.Time) time.Duration {
	forCopies := copiedObjectAge - now.Sub(p.opened)
	if p.awaited.IsZero() {
		return forCopies
	}
	usual := max(w.interval()-now.Sub(w.lastSeal), idleLinger-now.Sub(p.awaited))
	if w.fillsSoon() {
		usual = max(usual, defaultWALInterval)
	}
	if p.hasCopies {
		return min(usual, forCopies)
	}
	return usual
}

// upload stores an object in the bucket and in the spool.
func (w *writer) upload(ctx context.Context, p *pending, o *wal.Object) {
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
	stored := w.put(ctx, o)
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

// put repeats the upload of o until it succeeds or ctx ends. A slow attempt
// delays all later commits, so others race it. None reads o after put has returned.
func (w *writer) put(ctx context.Context, o *wal.Object) bool {
	s := w.session
	bucket := cmp.Or(s.store.o.Fast.Bucket, s.store.o.Bucket)
	ctx, cancel := context.WithCancel(retry.OnThrottled(ctx, w.pauseEarlyHedges))
	defer cancel()
	var stored atomic.Bool
	attempt := func() {
		defer cancel()
		err := s.retry(ctx, opUpload, func() error {
			return bucket.Put(ctx, wal.ObjectName(s.Incarnation, o.Number), o, o.Size())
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
