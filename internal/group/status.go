package group

import (
	"cmp"
	"context"
	"slices"
	"time"

	"kaasd/internal/group/epoch"
	"kaasd/internal/group/share"
	"kaasd/internal/tenant"
)

// Status is a group of any type as monitoring reports it.
type Status struct {
	Name, Type string
	Owner      tenant.Name
	epoch.Summary
	Topics     []TopicLag // sorted by name
	LastCommit int64      // in Unix ms; 0 if there is none
	Failed     share.FailureCounts
}

// TopicLag is the number of records of a topic that a group has yet to consume.
type TopicLag struct {
	Topic string
	Lag   int64
	// Deleted counts the offsets between the group's position and the start of the log, which Lag omits.
	// It is at least the recentLoss.
	Deleted int64
	Partial bool // the offsets of a partition are unknown
}

// unread ranks series, so that a group does not lose its own when retention takes its lag.
func (t TopicLag) unread() int64 { return t.Lag + t.Deleted }

// Statuses returns all groups, sorted by name. It does not wait for the log.
func (c *Coordinator) Statuses(offsetsOf PartitionOffsets) (all []Status) {
	now := time.Now()
	for _, g := range c.shard.Load().all() {
		g.observe(func() { all = append(all, g.status(now, offsetsOf)) })
	}
	return all
}

// statuses returns the groups of one broker's coordinators, sorted by name.
func statuses(coordinators []*Coordinator, local PartitionOffsets) (all []Status) {
	if len(coordinators) == 0 {
		return nil
	}
	withOffsets(context.Background(), local, coordinators[0].opts.Remote, func(offsetsOf PartitionOffsets) {
		all = all[:0]
		for _, c := range coordinators {
			all = append(all, c.Statuses(offsetsOf)...)
		}
	})
	slices.SortFunc(all, func(a, b Status) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (g *group) status(now time.Time, offsetsOf PartitionOffsets) Status {
	s := Status{Name: g.name, Type: g.members.Type(), Owner: g.holding.Tenant(), Summary: g.members.Summary()}
	if m, ok := g.share(); ok {
		s.Topics, s.LastCommit = shareLag(m, offsetsOf), m.LastAck()
		s.Failed = m.FailureCounts()
	}
	for _, t := range g.offsets.byName() {
		sum := TopicLag{Topic: t.name}
		for partition, c := range t.partitions {
			s.LastCommit = max(s.LastCommit, c.At)
			log, ok := offsetsOf(t.id, partition)
			if !ok {
				sum.Partial = true
				continue
			}
			sum.Lag += max(log.HighWatermark-max(c.Offset, log.Start), 0)
			sum.Deleted += c.deletedBefore(log.Start)
		}
		sum.Deleted = max(sum.Deleted, t.loss.at(now))
		s.Topics = append(s.Topics, sum)
	}
	return s
}
