package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// Shards holds the group coordinators of a broker. A request about one group goes to
// For(name). It is safe for concurrent use.
type Shards struct {
	*coordinator.Set[*Coordinator]
	opts   Options
	logger *zap.Logger
}

// NewShards returns count shards, none of which is loaded. o.Metadata is required.
func NewShards(count int, o Options, logger *zap.Logger) *Shards {
	maxSessions := o.Metadata().GroupConfig("").Share.MaxSessions // a static broker config
	o.Tenants.SetBudget(tenant.ShareSessions, tenant.Budget{Size: int64(maxSessions)})
	o.offsetsTopic = offsetstopic.Describe(LogID, count)
	s := &Shards{opts: o, logger: logger}
	s.Set = coordinator.NewSet(coordinator.Options[*Coordinator]{Shards: count, Lease: o.Lease, Open: s.open, Rejecting: s.rejecting})
	return s
}

func (s *Shards) open(ctx context.Context, index int32, log storage.Log) (*Coordinator, error) {
	if s.opts.Remote == nil {
		return Open(ctx, log, s.opts, s.logger)
	}
	// The previous owner may have known topics that this broker has not seen yet. They
	// would look deleted, and groups would lose their assignments and offsets.
	if err := s.opts.Remote.CatchUp(ctx); err != nil {
		return nil, fmt.Errorf("update the metadata: %w", err)
	}
	return Open(ctx, log, s.opts, s.logger.With(zap.Int32("shard", index)))
}

func (s *Shards) rejecting(err error) *Coordinator {
	c := &Coordinator{opts: s.opts}
	stopped := &shard{opts: &c.opts, stopped: make(chan struct{}), errStopped: err}
	stopped.stop()
	c.shard.Store(stopped)
	return c
}

// Load loads a shard; see coordinator.Set.Load. It then drops the offsets of topics
// that were deleted while no broker served the shard.
func (s *Shards) Load(ctx context.Context, index int32, log storage.Log) error {
	if err := s.Set.Load(ctx, index, log); err != nil {
		return err
	}
	for _, c := range s.Loaded() {
		if c.log == log {
			c.DropTopics(time.Now(), slices.DeleteFunc(c.shard.Load().byTopic.topics(), s.exists)...)
		}
	}
	return nil
}

// exists uses the current image, because requests may commit to new topics meanwhile.
func (s *Shards) exists(id kafka.TopicID) bool {
	_, exists := s.Topics(s.opts.Metadata()).TopicByID(id)
	return exists
}

// MaxMetadata returns Options.MaxMetadata.
func (s *Shards) MaxMetadata() int { return s.opts.MaxMetadata }

// Count returns the number of groups on this broker whose names begin with prefix.
func (s *Shards) Count(prefix string) (n int) {
	for _, c := range s.Loaded() {
		n += c.Count(prefix)
	}
	return n
}

// List returns the groups on this broker whose names begin with prefix, sorted by name.
func (s *Shards) List(ctx context.Context, prefix string) (all []Listing, err error) {
	coordinators, err := s.Complete()
	if err != nil {
		return nil, err
	}
	for _, c := range coordinators {
		list, err := c.List(ctx, prefix)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	slices.SortFunc(all, func(a, b Listing) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// Statuses returns the groups on this broker, sorted by name. Other brokers supply
// the offsets that local does not have.
func (s *Shards) Statuses(local PartitionOffsets) []Status { return statuses(s.Loaded(), local) }

// DropTopics calls Coordinator.DropTopics for every loaded shard.
func (s *Shards) DropTopics(now time.Time, deleted ...kafka.TopicID) {
	for _, c := range s.Loaded() {
		c.DropTopics(now, deleted...)
	}
}
