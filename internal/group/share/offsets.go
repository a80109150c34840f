package share

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// LogOffsets returns the offsets of a partition's log, if they are known.
type LogOffsets = func(id kafka.TopicID, partition int32) (storage.Offsets, bool)

// TopicProgress is how far a group has consumed a topic.
type TopicProgress struct {
	ID         kafka.TopicID
	Name       string
	Partitions []Progress // by index
}

// Progress is how far a group has consumed a partition. Lag is -1 if it is unknown.
type Progress struct{ Start, Lag int64 }

// NoProgress describes a partition that the group has not fetched.
var NoProgress = Progress{Start: NoOffset, Lag: -1}

// Progress returns the group's topics, sorted by name.
func (g *Group) Progress(offsetsOf LogOffsets) (topics []TopicProgress) {
	for id, t := range g.topics {
		partitions := slices.Repeat([]Progress{NoProgress}, len(t.partitions))
		for i := range partitions {
			if p := &t.partitions[i]; p.start != NoOffset {
				partitions[i].Start = p.start
				if log, ok := offsetsOf(id, int32(i)); ok {
					partitions[i].Lag = p.lag(log)
				}
			}
		}
		topics = append(topics, TopicProgress{id, t.name, partitions})
	}
	slices.SortFunc(topics, func(a, b TopicProgress) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}

// LastAck returns the time of the last acknowledgement in Unix ms, or 0.
func (g *Group) LastAck() int64 { return g.lastAck }

// AlterOffsets sets start offsets in an empty group, and drops the in-flight state of
// those partitions. ahead lists those of them whose log has not reached its new start offset.
// After an error, nothing has changed.
func (g *Group) AlterOffsets(env *Env, starts map[Key]int64, ahead ...Key) error {
	if err := g.CheckDelete(); err != nil {
		return err
	}
	topics := map[kafka.TopicID]*metadata.Topic{}
	for k := range starts {
		t, err := topicOf(env, k)
		if err != nil {
			return err
		}
		topics[t.ID] = t
	}
	if err := g.reserveTopics(env, slices.Collect(maps.Values(topics))...); err != nil {
		return err
	}
	for _, t := range topics {
		g.track(t.ID, t.Name, t.Partitions)
	}
	for k, start := range starts {
		g.abandonLetters(k, g.partition(k).end(), errReset)
		g.edit(k, func(p *partition) { p.reset(start) })
	}
	for _, k := range ahead {
		g.edit(k, func(p *partition) { p.ahead = true })
	}
	return nil
}

func topicOf(env *Env, k Key) (*metadata.Topic, error) {
	t, ok := env.Topics.TopicByID(k.Topic)
	if !ok || k.Partition < 0 || k.Partition >= t.Partitions {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "partition %d of topic ID %s does not exist", k.Partition, k.Topic)
	}
	return t, nil
}

// DeleteOffsets removes topics from an empty group and returns those that it had.
func (g *Group) DeleteOffsets(ids []kafka.TopicID) (map[kafka.TopicID]bool, error) {
	if err := g.CheckDelete(); err != nil {
		return nil, err
	}
	deleted := map[kafka.TopicID]bool{}
	for _, id := range ids {
		if g.dropTopic(id) {
			deleted[id] = true
		}
	}
	return deleted, nil
}

// DropTopics removes the state of deleted topics.
func (g *Group) DropTopics(deleted ...kafka.TopicID) {
	for _, id := range deleted {
		g.dropTopic(id)
	}
}

// LogEnd reports whether a partition's log is known to end below offset, and returns that end.
type LogEnd = func(id kafka.TopicID, partition int32, offset int64) (end int64, beyond bool)

// HasLostOffsets reports whether a log ends below an offset that it had when the group reached it.
func (g *Group) HasLostOffsets(logEnd LogEnd) bool {
	for k, p := range g.allPartitions {
		if _, beyond := logEnd(k.Topic, k.Partition, p.end()); beyond && !p.ahead {
			return true
		}
	}
	return false
}

// LowerOffsets drops the state of offsets beyond the end of their log, which new records will
// reuse. It reports each partition that it changes.
func (g *Group) LowerOffsets(logEnd LogEnd, report func(topic string, partition int32, from, to int64)) {
	for k, p := range g.allPartitions {
		end, beyond := logEnd(k.Topic, k.Partition, p.end())
		if !beyond {
			continue
		}
		report(g.topics[k.Topic].name, k.Partition, p.end(), end)
		g.edit(k, func(p *partition) { p.truncate(end) })
	}
}

var errNoCommits = kafka.Errorf(kafka.GroupIDNotFound, "a share group has no committed offsets")

// AdmitCommit rejects OffsetCommit and TxnOffsetCommit.
func (*Group) AdmitCommit(time.Time, epoch.Commit) error { return errNoCommits }

// AdmitFetch allows OffsetFetch, which finds no offsets.
func (*Group) AdmitFetch(string, int32) error { return nil }

// CheckOffsetDelete rejects OffsetDelete.
func (*Group) CheckOffsetDelete() error { return errNoCommits }
