package coordinator

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

type fakeCoordinator struct {
	err             error
	running, closed atomic.Bool
}

func (c *fakeCoordinator) Run(ctx context.Context) error {
	c.running.Store(true)
	<-ctx.Done()
	c.running.Store(false)
	return nil
}

func (c *fakeCoordinator) Close() { c.closed.Store(true) }

type fakeLease struct {
	Permanent
	inDoubt atomic.Bool
}

func (l *fakeLease) Serving() bool { return !l.inDoubt.Load() }

// fixture is a running set. A replay takes a second, and ends early without an error
// if it is canceled.
type fixture struct {
	*Set[*fakeCoordinator]
	t       *testing.T
	lease   fakeLease
	index   int32 // of the key "k"
	opened  *fakeCoordinator
	openErr error
	stop    func()
}

func newFixture(t *testing.T) *fixture {
	ctx, cancel := context.WithCancel(t.Context())
	f := &fixture{t: t, index: cluster.ShardOf("k", 4), stop: cancel}
	f.Set = NewSet(Options[*fakeCoordinator]{
		Shards: 4, Lease: &f.lease,
		Rejecting: func(err error) *fakeCoordinator { return &fakeCoordinator{err: err} },
		Open: func(ctx context.Context, _ int32, _ storage.Log) (*fakeCoordinator, error) {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
			f.opened = new(fakeCoordinator)
			return f.opened, f.openErr
		},
	})
	go func() { _ = f.Run(ctx) }()
	return f
}

func (f *fixture) load() <-chan error {
	result := make(chan error, 1)
	go func() { result <- f.Load(f.t.Context(), f.index, nil) }()
	synctest.Wait()
	return result
}

func (f *fixture) want(request, listing kafka.Code) {
	f.t.Helper()
	synctest.Wait()
	if _, err := f.Complete(); kafka.CodeOf(f.For("k").err) != request || kafka.CodeOf(err) != listing {
		f.t.Errorf("got %v for a request and %v for a listing, want %s and %s", f.For("k").err, err, request, listing)
	}
}

func TestShardLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.want(kafka.NotCoordinator, kafka.NoError)
		loaded := f.load()
		f.want(kafka.CoordinatorLoadInProgress, kafka.CoordinatorLoadInProgress)
		<-loaded
		f.want(kafka.NoError, kafka.NoError)
		f.lease.inDoubt.Store(true)
		f.want(kafka.NotCoordinator, kafka.CoordinatorNotAvailable)
		f.lease.inDoubt.Store(false)

		first := f.opened
		<-f.load()
		f.want(kafka.NoError, kafka.NoError)
		if first.running.Load() || !first.closed.Load() || !f.opened.running.Load() {
			t.Error("the second Load did not replace the first")
		}
		f.Unload(f.index)
		if f.opened.running.Load() || !f.opened.closed.Load() {
			t.Error("Unload returned before the coordinator stopped")
		}
		f.want(kafka.NotCoordinator, kafka.NoError)
	})
}

func TestInterruptedLoadLeavesNoCoordinator(t *testing.T) {
	for name, interrupt := range map[string]func(*fixture){
		"unload": func(f *fixture) { f.Unload(f.index) },
		"stop":   func(f *fixture) { f.stop() },
	} {
		synctest.Test(t, func(t *testing.T) {
			f, start := newFixture(t), time.Now()
			loaded := f.load()
			interrupt(f)
			if err := <-loaded; err == nil || !f.opened.closed.Load() || time.Since(start) > 0 {
				t.Errorf("%s: got %v after %v, want an error at once and a closed coordinator", name, err, time.Since(start))
			}
			f.want(kafka.NotCoordinator, kafka.NoError)
		})
	}
}

func TestFailedLoadCanBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.openErr = errors.New("injected failure")
		if err := <-f.load(); !errors.Is(err, f.openErr) {
			t.Errorf("got %v, want %v", err, f.openErr)
		}
		f.want(kafka.NotCoordinator, kafka.NoError)
		f.openErr = nil
		<-f.load()
		f.want(kafka.NoError, kafka.NoError)
	})
}

func TestReloadResumesSoonAfterTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lease fakeLease
		lease.inDoubt.Store(true)
		start := time.Now()
		time.AfterFunc(time.Minute, func() { lease.inDoubt.Store(false) })
		Reload(t.Context(), &lease, "log", func(context.Context) error { return nil }, zap.NewNop())
		if late := time.Since(start) - time.Minute; late < 0 || late > minReloadDelay {
			t.Errorf("reloaded %v after the lease returned", late)
		}
	})
}
