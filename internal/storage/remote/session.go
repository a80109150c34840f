package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/ctxtime"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/spool"
	"kaasd/internal/storage/remote/wal"
)

// Session describes one incarnation of the broker.
type Session struct {
	Incarnation string  // never reused
	Fence       kv.Cond // holds while the incarnation is registered, and never again

	// Serving reports whether the lease is known to be valid. Every append and read
	// calls it with locks held.
	Serving func() bool

	// Fenced is called at most once, on its own goroutine, when the store has dropped
	// all logs and needs a new incarnation.
	Fenced func()

	// Stopping, if set, is called when Release is about to reject a log's appends. It must not block.
	Stopping func(storage.Partition)
}

// session is the state of a Store that ends with an incarnation.
type session struct {
	Session
	store     *Store
	ctx       context.Context
	cancel    context.CancelFunc
	tasks     sync.WaitGroup
	spool     *spool.Spool
	writer    *writer
	scheduler *scheduler
	roots     *roots
	replayer  *replayer
	takeovers atomic.Int32 // running

	manifestSlots                 *semaphore.Weighted
	checkpointSlots, releaseSlots tailSlots

	mu          sync.RWMutex
	logs        map[wal.LogID]*Log
	transitions map[wal.LogID]*transition
	offline     map[wal.LogID]bool // assigned, but too damaged to load
}

func newSession(store *Store, description Session) *session {
	s := &session{
		Session: description, store: store,
		manifestSlots:   semaphore.NewWeighted(maxManifestReads),
		checkpointSlots: newTailSlots(maxCheckpoints, maxLargeCheckpoints), releaseSlots: newTailSlots(maxReleases, maxLargeReleases),
		logs: map[wal.LogID]*Log{}, transitions: map[wal.LogID]*transition{}, offline: map[wal.LogID]bool{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.spool = spool.New(spool.Options{
		Bucket: store.o.Bucket, FS: store.o.FS, Dir: path.Join(store.o.Dir, cacheDir, "wal"), Capacity: store.o.spoolBytes(),
		LoadFailed: func(err error) { s.report(opLoad, err) },
	})
	s.writer, s.scheduler, s.roots, s.replayer = newWriter(s), newScheduler(s), newRoots(s), newReplayer(s)
	return s
}

// Begin ends the previous session and creates the WAL of a new one. ctx bounds only the
// call. Calls of Begin must not overlap.
func (s *Store) Begin(ctx context.Context, description Session) error {
	if description.Incarnation == s.session.Load().Incarnation {
		return fmt.Errorf("incarnation %q cannot be used again", description.Incarnation)
	}
	s.End()
	next := newSession(s, description)
	if err := next.createWAL(ctx); err != nil {
		next.cancel()
		return fmt.Errorf("create the WAL: %w", err)
	}
	next.spawn(next.writer.runUploads)
	next.spawn(next.writer.runCommits)
	next.spawn(next.scheduler.run)
	next.spawn(next.scheduler.runFloor)
	s.session.Store(next)
	return nil
}

// End drops all logs, fails all waits, and returns when the session's goroutines have
// exited. It is repeatable.
func (s *Store) End() {
	current := s.session.Load()
	current.stop()
	current.tasks.Wait()
	current.spool.Close()
}

func (s *session) createWAL(ctx context.Context) error {
	head, empty := wal.HeadPrefix+s.Incarnation, wal.EncodeNumber(0)
	r, err := s.txn(ctx, kv.Txn{
		If:   []kv.Cond{s.Fence, kv.Missing(head)},
		Then: []kv.Op{kv.Put(head, empty), kv.Put(wal.FloorPrefix+s.Incarnation, wal.EncodeNumber(1))},
		Else: []kv.Op{kv.Get(head)},
	})
	if err == nil && !r.Succeeded && !bytes.Equal(r.Entries[0].Value, empty) {
		return errors.New("the broker's registration has expired")
	}
	return err
}

// stop cancels the session and drops its logs. It reports whether it was still running.
func (s *session) stop() bool {
	s.mu.Lock()
	running := s.ctx.Err() == nil
	s.cancel()
	clear(s.offline)
	s.mu.Unlock()
	for _, l := range s.all() {
		l.drop(errNotOwner)
	}
	return running
}

// fence stops the session and asks for a new incarnation.
func (s *session) fence() {
	if s.stop() {
		go s.Fenced()
	}
}

// spawn runs f on a goroutine that End waits for, unless the session has stopped.
func (s *session) spawn(f func()) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.ctx.Err() == nil {
		s.tasks.Go(f)
	}
}

// detach runs f, whose context also ends with the session. If ctx ends first, detach
// returns while f goes on to learn the outcome of its writes.
func (s *session) detach(ctx context.Context, f func(context.Context) error) error {
	done := make(chan error, 1)
	s.spawn(func() {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(s.ctx, cancel)()
		done <- f(ctx)
	})
	select {
	case err := <-done:
		if s.ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
	}
	return errNotOwner
}

// txn repeats t until etcd responds or ctx ends. An attempt may have been applied even
// if the conditions of the last one are false.
func (s *session) txn(ctx context.Context, t kv.Txn) (r kv.Result, err error) {
	err = s.retry(ctx, opCommit, func() error {
		r, err = s.store.o.KV.Txn(ctx, t)
		return err
	})
	return r, err
}

// retry calls attempt until it succeeds or ctx ends.
func (s *session) retry(ctx context.Context, op operation, attempt func() error) error {
	const minDelay, maxDelay = 5 * time.Millisecond, 500 * time.Millisecond
	for delay := minDelay; ; delay = min(2*delay, maxDelay) {
		err := attempt()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if s.report(op, err); !ctxtime.Sleep(ctx, delay) {
			return err
		}
	}
}

// report counts and logs a failure, unless the end of the session caused it.
func (s *session) report(op operation, err error, fields ...zap.Field) {
	if s.ctx.Err() != nil {
		return
	}
	s.store.metrics.errors.WithLabelValues(string(op)).Inc()
	if suppressed, ok := s.store.logLimit.Allow(string(op), "", time.Now()); ok {
		s.store.log.Warn(failureMessages[op], append(fields, zap.Error(err), limit.Suppressed(suppressed))...)
	}
}

// find returns an acquired log, or nil.
func (s *session) find(id wal.LogID) *Log {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.logs[id]
}

func (s *session) count() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.logs)
}

func (s *session) all() []*Log {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Collect(maps.Values(s.logs))
}

// await waits until c is closed or signaled, or ctx ends.
func await(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
