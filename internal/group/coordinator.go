package group

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

var (
	errInvalidGroup = kafka.Errorf(kafka.InvalidGroupID, "the group ID is empty")
	errNoGroup      = kafka.Errorf(kafka.GroupIDNotFound, "the group does not exist")
	errUnavailable  = kafka.Errorf(kafka.CoordinatorNotAvailable, "the group coordinator is reloading or has stopped")
)

// Coordinator manages the groups stored in one log. It is safe for concurrent
// use. Any request can fail with CoordinatorNotAvailable, which clients retry.
type Coordinator struct {
	opts   Options
	log    storage.Log
	logger *zap.Logger
	shard  atomic.Pointer[shard] // never nil; replaced after a failure

	lostWrites atomic.Bool // a power failure may have erased whole groups
}

// Open loads the groups from log. The caller must then call Run or Close.
func Open(ctx context.Context, log storage.Log, o Options, logger *zap.Logger) (*Coordinator, error) {
	if err := o.Classic.Validate(); err != nil {
		return nil, err
	}
	c := &Coordinator{opts: o, log: log, logger: logger.Named("group")}
	if err := c.load(ctx); err != nil {
		return nil, err
	}
	if o.Metrics != nil {
		o.Metrics.add(c)
	}
	return c, nil
}

// Close fails waiting requests and releases the coordinator's memory and metric
// series. The log can then be opened again. To close a running coordinator,
// cancel the context of Run instead.
func (c *Coordinator) Close() {
	c.shard.Load().close()
	if c.opts.Metrics != nil {
		c.opts.Metrics.remove(c)
	}
}

// Count returns the number of groups whose names begin with prefix.
func (c *Coordinator) Count(prefix string) int {
	s := c.shard.Load()
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.names.Count(prefix)
}

// MemberBytes estimates the memory of a group's members, and so of their description.
func (c *Coordinator) MemberBytes(name string) (bytes int64) {
	g := c.shard.Load().find(name)
	g.read(func() { bytes = g.members.Size() })
	return bytes
}

// OffsetBytes is MemberBytes for the group's committed offsets and delivery state.
func (c *Coordinator) OffsetBytes(name string) (bytes int64) {
	g := c.shard.Load().find(name)
	g.read(func() {
		bytes = g.offsets.bytes
		if m, ok := g.share(); ok {
			bytes += m.StateSize()
		}
	})
	return bytes
}

// Listing is a group as ListGroups reports it.
type Listing struct {
	Name, Type, ProtocolType, State string
}

// List returns the groups whose names begin with prefix, sorted by name.
func (c *Coordinator) List(ctx context.Context, prefix string) ([]Listing, error) {
	s := c.shard.Load()
	var list []Listing
	for _, g := range s.within(prefix) {
		g.read(func() {
			summary := g.members.Summary()
			list = append(list, Listing{Name: g.name, Type: g.members.Type(), ProtocolType: summary.ProtocolType, State: summary.State})
		})
	}
	if err := s.waitAll(ctx); err != nil {
		return nil, err
	}
	return list, nil
}

// Delete deletes an empty group and its offsets.
func (c *Coordinator) Delete(ctx context.Context, now time.Time, name string) error {
	s := c.shard.Load()
	err := s.update(now, name, errNoGroup, func(g *group) error {
		if err := g.members.CheckDelete(); err != nil {
			return err
		}
		return s.deleteGroup(now, g)
	})
	if err != nil {
		return err
	}
	return s.waitAll(ctx)
}
