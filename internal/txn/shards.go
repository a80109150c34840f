package txn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/storage"
)

// Remote connects the transaction coordinators to the rest of a cluster.
// Implementations are safe for concurrent use and return in bounded time.
type Remote interface {
	// Participants returns the participants on all brokers, for one shard.
	Participants(shard int32) Participants
	// Join calls Coordinator.Join on the broker that has the ID.
	Join(ctx context.Context, r JoinRequest) []error
	// NoteThrottle calls Coordinator.NoteThrottle there, and ignores failures.
	NoteThrottle(id, entity string, d time.Duration)
}

// Shards holds the transaction coordinators of a broker. A request that clients send
// to the coordinator goes to For(id). It is safe for concurrent use.
type Shards struct {
	*coordinator.Set[*Coordinator]
	opts   Options
	logger *zap.Logger
}

// NewShards returns count shards, none of which is loaded.
func NewShards(count int, o Options, logger *zap.Logger) *Shards {
	s := &Shards{opts: o, logger: logger}
	s.Set = coordinator.NewSet(coordinator.Options[*Coordinator]{Shards: count, Lease: o.Lease, Open: s.open, Rejecting: s.rejecting})
	return s
}

func (s *Shards) open(ctx context.Context, index int32, log storage.Log) (*Coordinator, error) {
	o := s.opts
	logger := s.logger
	if o.Remote != nil {
		o.Participants = o.Remote.Participants(index)
		logger = logger.With(zap.Int32("shard", index))
	}
	return Open(ctx, log, o, logger)
}

func (s *Shards) rejecting(err error) *Coordinator {
	c := &Coordinator{opts: s.opts}
	stopped := &shard{opts: &c.opts, errStopped: err}
	stopped.ctx, stopped.stop = context.WithCancel(context.Background())
	stopped.stop()
	c.shard.Store(stopped)
	return c
}

// Unload stops serving a shard. It first spares the successor the presumed transactions.
func (s *Shards) Unload(index int32) {
	if c, served := s.At(index); served {
		c.shard.Load().withdrawAll(time.Now())
	}
	s.Set.Unload(index)
}

// Join calls Coordinator.Join on whichever broker has the ID. Participants use it
// before they accept a write.
func (s *Shards) Join(ctx context.Context, now time.Time, r JoinRequest) []error {
	if s.opts.Remote != nil {
		return s.opts.Remote.Join(ctx, r)
	}
	return s.For(r.ID).Join(ctx, now, r)
}

// NoteThrottle calls Coordinator.NoteThrottle on whichever broker has the ID.
func (s *Shards) NoteThrottle(now time.Time, id, entity string, d time.Duration) {
	if s.opts.Remote != nil {
		s.opts.Remote.NoteThrottle(id, entity, d)
		return
	}
	s.For(id).NoteThrottle(now, id, entity, d)
}

// Count returns the number of transactional IDs on this broker that begin with prefix.
func (s *Shards) Count(prefix string) (n int) {
	for _, c := range s.Loaded() {
		n += c.Count(prefix)
	}
	return n
}

// List returns the transactional IDs on this broker that begin with prefix, sorted.
func (s *Shards) List(prefix string) (all []Description, err error) {
	coordinators, err := s.Complete()
	if err != nil {
		return nil, err
	}
	for _, c := range coordinators {
		list, err := c.List(prefix)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	slices.SortFunc(all, func(a, b Description) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}
