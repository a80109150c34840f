package coordinator

import (
	"context"
	"errors"
	"sync"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

var (
	errElsewhere = kafka.Errorf(kafka.NotCoordinator, "this broker is not the coordinator")
	errLoading   = kafka.Errorf(kafka.CoordinatorLoadInProgress, "the coordinator is loading its log")
	errNoLease   = kafka.Errorf(kafka.CoordinatorNotAvailable, "this broker has lost contact with the cluster")
	errUnloaded  = errors.New("the shard was unloaded while it was loading")
)

// Coordinator serves the keys of one shard.
type Coordinator interface {
	// Run does the background work until ctx is canceled.
	Run(ctx context.Context) error
	// Close fails waiting requests and releases the state. It may follow Run.
	Close()
}

// Options configures a Set.
type Options[C Coordinator] struct {
	Shards int // cluster.shards
	Lease  Lease
	// Open replays the log of a shard.
	Open func(ctx context.Context, index int32, log storage.Log) (C, error)
	// Rejecting returns a coordinator that fails every request with err.
	Rejecting func(err error) C
}

// Set holds the coordinators of the shards that a broker owns. It is safe for
// concurrent use.
type Set[C Coordinator] struct {
	opts               Options[C]
	elsewhere, loading C

	mu               sync.RWMutex
	shards           []*shard[C] // nil if not owned
	running, stopped bool
	held             error // see Hold
	unavailable      C     // rejects with held
}

// shard is the result of one Load.
type shard[C Coordinator] struct {
	ctx    context.Context // ends when the shard is unloaded
	cancel context.CancelFunc
	busy   sync.WaitGroup // Load and Coordinator.Run

	// Set once, under Set.mu.
	loaded, started bool
	coordinator     C
}

// NewSet returns a set without any loaded shard.
func NewSet[C Coordinator](o Options[C]) *Set[C] {
	return &Set[C]{opts: o, elsewhere: o.Rejecting(errElsewhere), loading: o.Rejecting(errLoading), shards: make([]*shard[C], o.Shards)}
}

// Len returns the number of shards in the cluster.
func (s *Set[C]) Len() int { return s.opts.Shards }

// For returns the coordinator of a key. Unless this broker serves the key, its
// requests fail with NotCoordinator or CoordinatorLoadInProgress.
func (s *Set[C]) For(key string) C {
	c, _ := s.Lookup(key)
	return c
}

// Lookup is For that also reports whether this broker serves the key.
func (s *Set[C]) Lookup(key string) (C, bool) { return s.At(cluster.ShardOf(key, s.Len())) }

// At is Lookup for the shard with an index below Len.
func (s *Set[C]) At(index int32) (C, bool) {
	serving := s.opts.Lease.Serving()
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch sh := s.shards[index]; {
	case s.held != nil:
		return s.unavailable, false
	case sh == nil || !serving:
		return s.elsewhere, false
	case !sh.loaded:
		return s.loading, false
	default:
		return sh.coordinator, true
	}
}

// Loaded returns the coordinators of all loaded shards.
func (s *Set[C]) Loaded() []C {
	loaded, _ := s.list()
	return loaded
}

// Complete is Loaded for a client's listing. It fails instead of omitting a shard
// that is loading, or including one that may have moved.
func (s *Set[C]) Complete() ([]C, error) {
	s.mu.RLock()
	held := s.held
	s.mu.RUnlock()
	switch loaded, loading := s.list(); {
	case held != nil:
		return nil, held
	case !s.opts.Lease.Serving():
		return nil, errNoLease
	case loading > 0:
		return nil, errLoading
	default:
		return loaded, nil
	}
}

func (s *Set[C]) list() (loaded []C, loading int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, sh := range s.shards {
		if sh != nil && sh.loaded {
			loaded = append(loaded, sh.coordinator)
		} else if sh != nil {
			loading++
		}
	}
	return loaded, loading
}

// Load replays a shard's log and starts serving its keys, in place of an earlier
// Load. ctx bounds only the replay. After an error the shard is not loaded.
func (s *Set[C]) Load(ctx context.Context, index int32, log storage.Log) error {
	sh := new(shard[C])
	sh.ctx, sh.cancel = context.WithCancel(context.Background())
	sh.busy.Add(1)
	defer sh.busy.Done()
	s.replace(index, sh)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(sh.ctx, cancel)()
	c, err := s.opts.Open(ctx, index, log)
	if err == nil && !s.activate(index, sh, c) {
		c.Close()
		err = errUnloaded
	}
	if err != nil {
		s.abandon(index, sh)
	}
	return err
}

// activate completes a Load, unless the shard has been unloaded.
func (s *Set[C]) activate(index int32, sh *shard[C], c C) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shards[index] != sh || s.stopped {
		return false
	}
	sh.coordinator, sh.loaded = c, true
	s.startLoaded()
	return true
}

func (s *Set[C]) abandon(index int32, sh *shard[C]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shards[index] == sh {
		s.shards[index] = nil
	}
}

// Unload stops serving a shard, or cancels its Load. Nothing is appended to its log
// afterwards.
func (s *Set[C]) Unload(index int32) { s.replace(index, nil) }

func (s *Set[C]) replace(index int32, next *shard[C]) {
	s.mu.Lock()
	old := s.shards[index]
	s.shards[index] = next
	s.mu.Unlock()
	if old == nil {
		return
	}
	old.cancel()
	old.busy.Wait()
	if old.loaded {
		old.coordinator.Close()
	}
}

// Run runs the coordinators until ctx is canceled, then unloads them and returns nil.
func (s *Set[C]) Run(ctx context.Context) error {
	s.mu.Lock()
	s.running = true
	s.startLoaded()
	s.mu.Unlock()

	<-ctx.Done()
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	for index := range int32(s.Len()) {
		s.Unload(index)
	}
	return nil
}

// Hold makes all requests fail with err, and starts no coordinator, until Resume. Load and Loaded still work, so the
// caller can repair the state before anything else sees it.
func (s *Set[C]) Hold(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held, s.unavailable = err, s.opts.Rejecting(err)
}

// Resume ends a Hold.
func (s *Set[C]) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = nil
	s.startLoaded()
}

// startLoaded starts the coordinators that may run. The caller holds mu.
func (s *Set[C]) startLoaded() {
	if !s.running || s.stopped || s.held != nil {
		return
	}
	for _, sh := range s.shards {
		if sh != nil && sh.loaded && !sh.started {
			sh.started = true
			sh.busy.Go(func() { _ = sh.coordinator.Run(sh.ctx) }) // coordinators recover from their failures
		}
	}
}
