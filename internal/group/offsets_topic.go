package group

import (
	"context"
	"time"

	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

var errNotLeader = kafka.Errorf(kafka.NotLeaderOrFollower, "this broker does not coordinate the groups of the partition")

// Topics returns the topics of an image and __consumer_offsets. That has the ID and the
// partitions of the group log, and thus its leaders.
func (s *Shards) Topics(image *metadata.Image) offsetstopic.View { return s.opts.topics(image) }

func (o *Options) topics(image *metadata.Image) offsetstopic.View {
	return offsetstopic.View{Image: image, Derived: o.offsetsTopic}
}

// OffsetsPartition returns a partition of __consumer_offsets that holds its shard's whole
// state. Call it for each request, because a reload replaces the partition.
func (s *Shards) OffsetsPartition(ctx context.Context, index int32) (*offsetstopic.Partition, error) {
	c, _ := s.At(index)
	return c.shard.Load().offsetsPartition(ctx)
}

func (s *shard) offsetsPartition(ctx context.Context) (*offsetstopic.Partition, error) {
	if s.isStopped() {
		return nil, errNotLeader
	}
	s.publishOnce.Do(func() {
		s.published.Activate()
		now := time.Now()
		for _, g := range s.all() {
			g.read(func() { s.publishGroup(now, g) })
		}
		s.publishedEnd = s.log.Offsets().End
	})
	// Until then a reader would take a part of the state for all of it.
	if s.wait(ctx, s.publishedEnd) != nil {
		return nil, errNotLeader
	}
	return s.published, nil
}

// publishGroup adds the state of a locked group to __consumer_offsets.
func (s *shard) publishGroup(now time.Time, g *group) {
	if m, ok := g.classic(); ok && g.storedClassic {
		snapshot := m.Snapshot()
		s.published.AddGroup(now, g.name, &snapshot)
	}
	for _, t := range g.offsets.topics() {
		for _, p := range t.Partitions {
			s.publishOffset(g, t.Name, p)
		}
	}
}

// publish adds a change to __consumer_offsets. The change is appended, but not yet applied
// to the locked group's offsets.
func (s *shard) publish(now time.Time, g *group, c change) {
	switch c := c.(type) {
	case *offsetsCommitted:
		s.publishCommits(g, c.Topics, sameCommit) // repeated by a snapshot
	case *transactionEnded:
		if txn := g.pending[c.ProducerID]; txn != nil && c.Commit && s.published.Active() {
			s.publishCommits(g, txn.offsets.topics(), Committed.supersedes)
		}
	case *offsetsDropped:
		s.publishDrops(now, g, c.Topics)
	case *membersChanged:
		g.storedClassic = true
		s.published.AddGroup(now, g.name, &c.Snapshot)
	case *stateChanged:
		s.publishClassicEnd(now, g)
	case *groupDeleted:
		for _, t := range g.offsets.topics() {
			for _, p := range t.Partitions {
				s.published.AddTombstone(now, offsetstopic.Key{Group: g.name, Topic: t.Name, Partition: p.Partition})
			}
		}
		s.publishClassicEnd(now, g)
	}
}

func sameCommit(a, b Committed) bool { return a == b }

// publishCommits publishes offsets, except those for which the group's current one stays.
func (s *shard) publishCommits(g *group, topics []Topic, stays func(current, next Committed) bool) {
	if !s.published.Active() {
		return
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if current, ok := g.offsets.get(t.ID, p.Partition); !ok || !stays(current, p.Committed) {
				s.publishOffset(g, t.Name, p)
			}
		}
	}
}

func (s *shard) publishOffset(g *group, topic string, p Partition) {
	commit := offsetstopic.Commit{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, At: p.At, Expires: p.Expires}
	s.published.AddCommit(offsetstopic.Key{Group: g.name, Topic: topic, Partition: p.Partition}, commit)
}

func (s *shard) publishDrops(now time.Time, g *group, dropped []droppedTopic) {
	for _, d := range dropped {
		t := g.offsets.byID[d.ID]
		if t == nil {
			continue
		}
		successor := s.successorOf(t)
		for _, index := range d.Partitions {
			if _, exists := t.partitions[index]; !exists {
				continue
			}
			// Keys have no topic ID, so a tombstone would also delete the offset of a recreated topic.
			if c, ok := g.offsets.get(successor, index); ok {
				s.publishOffset(g, t.name, Partition{Partition: index, Committed: c})
			} else {
				s.published.AddTombstone(now, offsetstopic.Key{Group: g.name, Topic: t.name, Partition: index})
			}
		}
	}
}

// successorOf returns the ID of another topic that now has the name of t, or zero.
func (s *shard) successorOf(t *topicOffsets) kafka.TopicID {
	if s.opts.Metadata != nil {
		if current, ok := s.opts.Metadata().Topic(t.name); ok && current.ID != t.id {
			return current.ID
		}
	}
	return kafka.TopicID{}
}

// publishClassicEnd deletes the metadata of a classic group that is deleted or changes its type.
func (s *shard) publishClassicEnd(now time.Time, g *group) {
	if g.storedClassic {
		g.storedClassic = false
		s.published.AddTombstone(now, offsetstopic.Key{Group: g.name})
	}
}
