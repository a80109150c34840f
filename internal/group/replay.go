package group

import (
	"context"
	"fmt"
	"maps"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/sorted"
	"kaasd/internal/storage/statelog"
)

// recordOverhead is the approximate size of the batch and record headers.
const recordOverhead = 70

// load replays the log into a new shard and makes it the current one. The size
// of the last snapshot is not stored, so the first snapshot is due as soon as an
// append finds the log larger than SnapshotSlack.
func (c *Coordinator) load(ctx context.Context) error {
	now := time.Now()
	s, err := c.replay(ctx, now)
	if err != nil {
		return err
	}
	for _, g := range s.all() {
		g.lock()
		g.storedInUse = g.members.InUse()
		s.setIdleBytes(g, g.idleSize()) // stored state always loads
		s.reconcile(now, g)
		g.unlock()
	}
	c.shard.Store(s)
	return nil
}

// replay reads the log into a new shard.
func (c *Coordinator) replay(ctx context.Context, now time.Time) (*shard, error) {
	s := &shard{
		opts: &c.opts, logger: c.logger, timers: newTimers(), stopped: make(chan struct{}), errStopped: errUnavailable, groups: map[string]*group{},
		log: statelog.New(c.log, statelog.Options{Name: "group log", RecordOverhead: recordOverhead, Slack: c.opts.SnapshotSlack}),
	}
	s.letters = deadletter.NewSender(c.opts.DeadLetters, c.logger)
	s.loadedAt = now.UnixMilli()
	s.published = offsetstopic.New(c.log, now)
	var scratch offsetsCommitted
	next, err := s.log.Replay(ctx, func(r record.Record) error { return s.replayRecord(now, r, &scratch) })
	if err != nil {
		return nil, fmt.Errorf("read the group log: %w", err)
	}
	s.names = sorted.NewNames(maps.Keys(s.groups)) // much faster than adding each
	s.replayed = true
	if end := s.log.Offsets().End; next < end {
		s.logger.Warn("the last records of the group log were not synced and were lost in a power failure", zap.Int64("records", end-next))
	}
	return s, nil
}

func (s *shard) replayRecord(now time.Time, r record.Record, scratch *offsetsCommitted) error {
	c, err := decode(r.Key, r.Value, scratch)
	if err != nil {
		return err
	}
	if name, owner := ownerOf(c); owner != nil && !owner.IsZero() {
		s.findOrCreate(now, name).owner = *owner
	}
	switch c := c.(type) {
	case nil:
		s.logger.Warn("skipping a group log record of an unknown kind", zap.ByteString("kind", r.Key), zap.Int64("offset", r.Offset))
	case *offsetsCommitted:
		s.findOrCreate(now, c.Group).offsets.put(c.Topics)
	case *offsetsDropped:
		s.findOrCreate(now, c.Group).dropOffsets(c.Topics)
	case *offsetsPending:
		s.findOrCreate(now, c.Group).addPending(c)
	case *transactionEnded:
		s.findOrCreate(now, c.Group).endPending(c)
	case *membersChanged:
		g := s.findOrCreate(now, c.Group)
		g.members = s.restoreClassic(now, &c.Snapshot)
		g.storedClassic = true
	case *stateChanged:
		return s.findOrCreate(now, c.Group).replayState(now, c)
	case *groupDeleted:
		delete(s.groups, c.Group)
	}
	return nil
}
