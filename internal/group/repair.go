package group

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

// LogEnd reports whether a partition's log is known to end below offset, and returns that end.
type LogEnd = share.LogEnd

// isAhead reports whether a client sets an offset that its log has not reached.
func (o *Options) isAhead(id kafka.TopicID, partition int32, offset int64) bool {
	if o.LogOffsets == nil {
		return false
	}
	log, ok := o.LogOffsets(id, partition)
	return ok && offset > log.End
}

// markAhead sets Committed.Ahead. It can load a log, so no group may be locked.
func (o *Options) markAhead(topics []Topic) {
	for id, p := range partitionsOf(topics) {
		p.Ahead = o.isAhead(id, p.Partition, p.Offset)
	}
}

// HasLostOffsets reports whether a log ends below a committed, pending or share offset that it
// once had. That log has lost records.
func (c *Coordinator) HasLostOffsets(logEnd LogEnd) (lost bool) {
	isLost := func(t *topicOffsets, p Partition) bool {
		_, beyond := logEnd(t.id, p.Partition, p.Offset)
		return beyond && !p.Ahead
	}
	for _, g := range c.shard.Load().all() {
		g.read(func() {
			if m, ok := g.share(); ok {
				lost = m.HasLostOffsets(logEnd)
				return
			}
			lost = len(g.findOffsets(isLost)) > 0
		})
		if lost {
			return true
		}
	}
	return false
}

// LowerOffsets durably moves offsets that lie beyond the end of their log back to
// that end, and logs each. Consumers would otherwise skip new records.
func (c *Coordinator) LowerOffsets(ctx context.Context, now time.Time, logEnd LogEnd) (err error) {
	s := c.shard.Load()
	for _, g := range s.all() {
		s.apply(now, g, func() { err = s.lowerOffsets(now, g, logEnd) })
		if err != nil {
			return err
		}
	}
	return c.SyncLog(ctx)
}

func (s *shard) lowerOffsets(now time.Time, g *group, logEnd LogEnd) error {
	report := func(topic string, partition int32, from, to int64) {
		s.logger.Warn("lowering an offset that lies beyond the end of its partition", zap.String("group", kafka.TruncateName(g.name)),
			zap.String("topic", topic), zap.Int32("partition", partition), zap.Int64("offset", from), zap.Int64("end_offset", to))
	}
	if m, ok := g.share(); ok {
		m.LowerOffsets(logEnd, report)
		return s.saveMembers(now, g)
	}
	topics := g.offsets.topics()
	changed := false
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			end, beyond := logEnd(t.ID, p.Partition, p.Offset)
			if !beyond {
				continue
			}
			report(t.Name, p.Partition, p.Offset, end)
			p.Offset = end
			p.LeaderEpoch = -1
			p.Ahead = false
			changed = true
		}
	}
	if !changed {
		return nil
	}
	g.offsets.put(topics)
	return s.appendGroup(g)
}

// OffsetsBeforeStart finds the offsets of groups with members that lie before the start of their
// log. By group, it returns the commit that raises them to that start.
func (c *Coordinator) OffsetsBeforeStart(logStart func(kafka.TopicID, int32) int64) map[string][]Topic {
	found := map[string][]Topic{}
	for _, g := range c.shard.Load().all() {
		g.read(func() {
			if !g.members.InUse() {
				return
			}
			for _, t := range g.offsets.topics() {
				raised := Topic{ID: t.ID, Name: t.Name}
				for _, p := range t.Partitions {
					if start := logStart(t.ID, p.Partition); p.deletedBefore(start) > 0 {
						p.Offset = start
						p.LeaderEpoch = -1
						raised.Partitions = append(raised.Partitions, p)
					}
				}
				if len(raised.Partitions) > 0 {
					found[g.name] = append(found[g.name], raised)
				}
			}
		})
	}
	return found
}
