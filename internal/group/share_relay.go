package group

import (
	"context"
	"time"

	"kaasd/internal/group/share"
)

// BeginShare calls Coordinator.BeginShare on whichever broker has the group.
func (s *Shards) BeginShare(ctx context.Context, now time.Time, name string, r *share.Request) (ShareSession, []share.Key, error) {
	c, here := s.Lookup(name)
	if !here && s.opts.Remote != nil {
		return s.opts.Remote.BeginShare(ctx, name, r)
	}
	session, partitions, err := c.BeginShare(now, name, r)
	if err != nil {
		return nil, nil, err
	}
	return session, partitions, nil
}

// ResumeShare continues a request that another broker has begun; see share.Group.Resume.
func (c *Coordinator) ResumeShare(now time.Time, name, memberID string, r share.Relay) (*LocalShareSession, error) {
	shard := c.shard.Load()
	s := &LocalShareSession{shard: shard, group: shard.find(name)}
	err := s.update(now, func(m *share.Group, env *share.Env) (err error) {
		s.handle, err = m.Resume(env, memberID, r)
		return err
	})
	return s, err
}

// AwaitChange blocks until ctx ends, or the results of the last Locate may be outdated.
func (s *LocalShareSession) AwaitChange(ctx context.Context) {
	select {
	case <-s.handle.Changed():
		s.handle.Wake() // the caller may have given up, and its next call must not miss this
	case <-s.shard.stopped:
	case <-ctx.Done():
	}
}

// ExtendLocks accounts for a mute on another broker; see share.Group.ExtendLocks.
func (s *LocalShareSession) ExtendLocks(now time.Time, d time.Duration) error {
	return s.update(now, func(m *share.Group, _ *share.Env) error {
		m.ExtendLocks(s.handle, d)
		return nil
	})
}

// LogPosition is an offset in a group log, as assigned by the owner with Epoch.
type LogPosition struct {
	Epoch  int32
	Offset int64
}

// Uncommitted returns what Wait would wait for, or zero if that is committed.
func (s *LocalShareSession) Uncommitted() LogPosition {
	if o := s.shard.log.Offsets(); s.saved > o.HighWatermark {
		return LogPosition{o.Epoch, s.saved}
	}
	return LogPosition{}
}

// WaitFor blocks until the records below p are committed. It fails if the log has
// changed its owner, who may have reused the offsets.
func (c *Coordinator) WaitFor(ctx context.Context, p LogPosition) error {
	s := c.shard.Load()
	if s.isStopped() || s.log.Offsets().Epoch != p.Epoch {
		return s.errStopped
	}
	return s.wait(ctx, p.Offset)
}
