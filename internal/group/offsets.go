package group

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"kaasd/internal/kafka"
)

// Committed is a committed offset.
type Committed struct {
	Offset      int64
	LeaderEpoch int32 // -1 if unknown
	Ahead       bool  // the log had not reached Offset at the commit; see HasLostOffsets
	Metadata    string
	At          int64 // commit time, in Unix ms
	Expires     int64 // in Unix ms; -1 uses offsets.retention.minutes
}

// Topic holds a group's offsets for one topic ID.
type Topic struct {
	ID         kafka.TopicID
	Name       string
	Partitions []Partition
}

// Partition is the offset of one partition.
type Partition struct {
	Partition int32
	Committed
	Unstable bool  // set by fetches: an open transaction has an offset pending (KIP-447)
	LogStart int64 // set by commits if this broker leads the partition; not stored
}

// partitionsOf yields every partition in topics with its topic ID.
func partitionsOf(topics []Topic) iter.Seq2[kafka.TopicID, *Partition] {
	return func(yield func(kafka.TopicID, *Partition) bool) {
		for _, t := range topics {
			for i := range t.Partitions {
				if !yield(t.ID, &t.Partitions[i]) {
					return
				}
			}
		}
	}
}

// offsets is a set of committed offsets. The zero value is empty.
type offsets struct {
	byID    map[kafka.TopicID]*topicOffsets
	bytes   int64           // estimated memory use
	changed []kafka.TopicID // added or removed since topicIndex.update
}

type topicOffsets struct {
	id         kafka.TopicID
	name       string
	partitions map[int32]Committed
	loss       recentLoss // not stored
}

func (o *offsets) get(topic kafka.TopicID, partition int32) (c Committed, ok bool) {
	if t := o.byID[topic]; t != nil {
		c, ok = t.partitions[partition]
	}
	return c, ok
}

// put adds or replaces offsets.
func (o *offsets) put(topics []Topic) {
	if o.byID == nil {
		o.byID = make(map[kafka.TopicID]*topicOffsets, len(topics))
	}
	for i := range topics {
		n := &topics[i]
		t := o.byID[n.ID]
		if t == nil {
			t = &topicOffsets{id: n.ID, name: n.Name, partitions: make(map[int32]Committed, len(n.Partitions))}
			o.byID[n.ID] = t
			o.changed = append(o.changed, n.ID)
			o.bytes += topicSize(n.Name)
		}
		for j := range n.Partitions {
			p := &n.Partitions[j]
			o.uncount(t, p.Partition)
			t.partitions[p.Partition] = p.Committed
			o.bytes += p.size()
		}
	}
}

// uncount subtracts the size of a partition's offset, if it has one.
func (o *offsets) uncount(t *topicOffsets, partition int32) {
	if last, ok := t.partitions[partition]; ok {
		o.bytes -= last.size()
	}
}

// drop deletes offsets, and topics that have none left.
func (o *offsets) drop(dropped []droppedTopic) {
	for _, d := range dropped {
		t := o.byID[d.ID]
		if t == nil {
			continue
		}
		for _, p := range d.Partitions {
			o.uncount(t, p)
			delete(t.partitions, p)
		}
		if len(t.partitions) == 0 {
			o.bytes -= topicSize(t.name)
			delete(o.byID, d.ID)
			o.changed = append(o.changed, d.ID)
		}
	}
}

// find returns the matching partitions in the form that drop takes.
func (o *offsets) find(match func(*topicOffsets, Partition) bool) []droppedTopic {
	var found []droppedTopic
	for _, t := range o.byName() {
		var partitions []int32
		for _, p := range slices.Sorted(maps.Keys(t.partitions)) {
			if match(t, Partition{Partition: p, Committed: t.partitions[p]}) {
				partitions = append(partitions, p)
			}
		}
		if len(partitions) > 0 {
			found = append(found, droppedTopic{ID: t.id, Partitions: partitions})
		}
	}
	return found
}

// findTopics is find for all partitions of some topics.
func (o *offsets) findTopics(ids []kafka.TopicID) []droppedTopic {
	var found []droppedTopic
	for _, id := range ids {
		if t := o.byID[id]; t != nil {
			found = append(found, droppedTopic{ID: id, Partitions: slices.Sorted(maps.Keys(t.partitions))})
		}
	}
	return found
}

// byName returns the topics sorted by name.
func (o *offsets) byName() []*topicOffsets {
	return slices.SortedFunc(maps.Values(o.byID), func(a, b *topicOffsets) int {
		return cmp.Or(cmp.Compare(a.name, b.name), slices.Compare(a.id[:], b.id[:]))
	})
}

// fill sets the partitions in topics that have a committed offset.
func (o *offsets) fill(topics []Topic) {
	for _, requested := range topics {
		t := o.byID[requested.ID]
		if t == nil {
			continue
		}
		for i, p := range requested.Partitions {
			if c, ok := t.partitions[p.Partition]; ok {
				requested.Partitions[i].Committed = c
			}
		}
	}
}

// all returns the topic's offsets, sorted by partition.
func (t *topicOffsets) all() Topic {
	topic := Topic{ID: t.id, Name: t.name, Partitions: make([]Partition, 0, len(t.partitions))}
	for _, p := range slices.Sorted(maps.Keys(t.partitions)) {
		topic.Partitions = append(topic.Partitions, Partition{Partition: p, Committed: t.partitions[p]})
	}
	return topic
}

// topics returns all offsets, sorted by topic and partition.
func (o *offsets) topics() []Topic {
	var all []Topic
	for _, t := range o.byName() {
		all = append(all, t.all())
	}
	return all
}

func (c *Committed) size() int64 { return offsetOverhead + int64(len(c.Metadata)) }

func topicSize(name string) int64 { return topicOverhead + int64(len(name)) }

// growth returns an upper bound on the bytes that put would add. An entry that
// shrinks earns no credit, because a request can list a partition many times.
func (o *offsets) growth(topics []Topic) (total int64) {
	for i := range topics {
		next := &topics[i]
		t := o.byID[next.ID]
		if t == nil {
			total += topicSize(next.Name)
			t = &topicOffsets{}
		}
		for j := range next.Partitions {
			p := &next.Partitions[j]
			bytes := p.size()
			if last, ok := t.partitions[p.Partition]; ok {
				bytes -= last.size()
			}
			total += max(bytes, 0)
		}
	}
	return total
}
