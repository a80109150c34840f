package group

import (
	"context"
	"time"

	"kaasd/internal/group/epoch"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// share returns the group's machine if it is a share group.
func (g *group) share() (*share.Group, bool) {
	m, ok := g.members.(*share.Group)
	return m, ok
}

// toShare creates a share group. Groups of other types are never converted.
func toShare(g *group, env *epoch.Env) (*share.Group, error) {
	switch {
	case g.established() || !g.unused():
		return nil, g.errWrongType()
	case !env.Reserve(0): // the group itself
		return nil, epoch.ErrBudget
	}
	return share.New(), nil
}

// shareEnv extends the inputs of a request to a locked group. Delivery state outlives
// the members, so it is charged like committed offsets.
func (s *shard) shareEnv(g *group, request string, env *epoch.Env) *share.Env {
	return &share.Env{
		Env:            env,
		ReserveState:   func(bytes int64) bool { return s.reserve(g, tenant.Offsets, request, bytes) },
		ReserveSession: func() bool { return s.count(g, request) && s.reserve(g, tenant.ShareSessions, request, 1) },
	}
}

// shareEnv is shard.shareEnv for a callback of updateAs. The shard cannot be replaced
// while the named group is locked.
func (c *Coordinator) shareEnv(name, request string, env *epoch.Env) *share.Env {
	s := c.shard.Load()
	return s.shareEnv(s.find(name), request, env)
}

// ShareHeartbeat handles ShareGroupHeartbeat. A joining member creates the group.
func (c *Coordinator) ShareHeartbeat(ctx context.Context, now time.Time, name string, h *share.Heartbeat) (result epoch.Result, err error) {
	if err := checkHeartbeat(name, h); err != nil {
		return result, err
	}
	err = heartbeatAs(ctx, c, now, name, h.Client, h.Epoch, toShare, func(m *share.Group, env *epoch.Env) (err error) {
		result, err = m.Heartbeat(c.shareEnv(name, "ShareGroupHeartbeat", env), h)
		return err
	})
	return result, err
}

// DescribeShare handles ShareGroupDescribe.
func (c *Coordinator) DescribeShare(ctx context.Context, now time.Time, name string) (d share.Description, err error) {
	err = updateAs(ctx, c, now, name, tenant.Owner{}, nil, func(m *share.Group, _ *epoch.Env) error {
		d = m.Describe()
		return nil
	})
	return d, err
}

// ShareProgress returns the start offsets and lag of a share group. A group that is
// missing or has another type has none.
func (c *Coordinator) ShareProgress(ctx context.Context, name string, local PartitionOffsets) (topics []share.TopicProgress, err error) {
	s := c.shard.Load()
	g := s.find(name)
	withOffsets(ctx, local, c.opts.Remote, func(offsetsOf PartitionOffsets) {
		g.read(func() {
			if m, ok := g.share(); ok {
				topics = m.Progress(offsetsOf)
			}
		})
	})
	return topics, s.waitAll(ctx)
}

// AlterShareOffsets sets start offsets in an empty share group, which it creates if
// necessary. It syncs the log, because losing the change could skip records.
func (c *Coordinator) AlterShareOffsets(ctx context.Context, now time.Time, name string, starts map[share.Key]int64, client tenant.Owner) error {
	if name == "" {
		return errInvalidGroup
	}
	var ahead []share.Key
	for k, start := range starts {
		if c.opts.isAhead(k.Topic, k.Partition, start) {
			ahead = append(ahead, k)
		}
	}
	err := updateAs(ctx, c, now, name, client, toShare, func(m *share.Group, env *epoch.Env) error {
		return m.AlterOffsets(c.shareEnv(name, "AlterShareGroupOffsets", env), starts, ahead...)
	})
	if err != nil {
		return err
	}
	return c.SyncLog(ctx)
}

// DeleteShareOffsets removes topics from an empty share group and returns those that
// it had.
func (c *Coordinator) DeleteShareOffsets(ctx context.Context, now time.Time, name string, ids []kafka.TopicID) (deleted map[kafka.TopicID]bool, err error) {
	if name == "" {
		return nil, errInvalidGroup
	}
	err = updateAs(ctx, c, now, name, tenant.Owner{}, nil, func(m *share.Group, _ *epoch.Env) (err error) {
		deleted, err = m.DeleteOffsets(ids)
		return err
	})
	return deleted, err
}

func shareLag(m *share.Group, offsetsOf PartitionOffsets) (topics []TopicLag) {
	for _, t := range m.Progress(offsetsOf) {
		sum := TopicLag{Topic: t.Name}
		for i, p := range t.Partitions {
			if p.Start == share.NoOffset {
				continue
			}
			sum.Lag += max(p.Lag, 0)
			if log, ok := offsetsOf(t.ID, int32(i)); ok {
				sum.Deleted += max(log.Start-p.Start, 0)
			} else {
				sum.Partial = true
			}
		}
		topics = append(topics, sum)
	}
	return topics
}
