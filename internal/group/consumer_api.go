package group

import (
	"context"
	"time"

	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/tenant"
)

// ConsumerHeartbeat handles ConsumerGroupHeartbeat. A joining member creates the
// group or converts a classic one. visible reports whether the member's regular
// expression may match a topic.
func (c *Coordinator) ConsumerHeartbeat(
	ctx context.Context, now time.Time, name string, h *consumer.Heartbeat, visible func(topic string) bool,
) (result epoch.Result, err error) {
	if err := checkHeartbeat(name, h); err != nil {
		return result, err
	}
	if h.Match, err = c.matchTopics(now, name, h, visible); err != nil {
		return result, err
	}
	err = heartbeatAs(ctx, c, now, name, h.Client, h.Epoch, upgrade, func(m *consumer.Group, env *epoch.Env) (err error) {
		result, err = m.Heartbeat(env, h)
		return err
	})
	return result, err
}

// matchTopics evaluates a new or stale regular expression without holding a lock.
// It returns nil if there is none.
func (c *Coordinator) matchTopics(now time.Time, name string, h *consumer.Heartbeat, visible func(string) bool) (*consumer.Match, error) {
	var stale string
	image, g := c.opts.Metadata(), c.shard.Load().find(name)
	g.read(func() {
		if m, ok := g.members.(*consumer.Group); ok {
			stale = m.StaleRegex(now, image, h.MemberID)
		}
	})
	if regex := epoch.ValueOr(h.Regex, stale); regex != "" && h.Epoch >= 0 {
		return consumer.MatchTopics(regex, h.Namespace, image, visible)
	}
	return nil, nil
}

// DescribeConsumer handles ConsumerGroupDescribe.
func (c *Coordinator) DescribeConsumer(ctx context.Context, now time.Time, name string) (d consumer.Description, err error) {
	err = updateAs(ctx, c, now, name, tenant.Owner{}, nil, func(m *consumer.Group, env *epoch.Env) error {
		d = m.Describe(env)
		return nil
	})
	return d, err
}

func upgrade(g *group, env *epoch.Env) (*consumer.Group, error) {
	if m, ok := g.classic(); ok {
		return consumer.Upgrade(env, m.Export())
	}
	return nil, g.errWrongType()
}

// downgradeIfDue converts a locked consumer group that has only classic members left.
func (s *shard) downgradeIfDue(now time.Time, g *group) {
	m, ok := g.members.(*consumer.Group)
	if !ok || !m.OnlyClassic() {
		return
	}
	image := s.opts.Metadata()
	if !image.GroupConfig(g.name).Consumer.Downgrade || m.Summary().Members > s.opts.Classic.MaxSize {
		return
	}
	next := s.restoreClassic(now, m.Downgrade(now, s.opts.topics(image)))
	g.replaceMachine(now, next)
	next.Rebalance(now)
}
