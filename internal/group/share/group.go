package share

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"time"

	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Type is the group type that ListGroups reports.
const Type = "share"

// Estimated bytes of structs and map entries.
const (
	topicSize     = 384
	spanSize      = 96 // with a lock
	partitionSize = 64 + reservedSpans*spanSize
	sessionSize   = 512
	keySize       = 24
)

// reservedSpans is how many spans the size of a partition includes, so that it can
// deliver records when the memory budget is exhausted.
const reservedSpans = 8

// Key identifies a partition.
type Key struct {
	Topic     kafka.TopicID
	Partition int32
}

// Compare orders keys by topic ID and partition.
func (k Key) Compare(other Key) int {
	return cmp.Or(bytes.Compare(k.Topic[:], other.Topic[:]), cmp.Compare(k.Partition, other.Partition))
}

// Env holds the inputs of a request that come from the broker.
type Env struct {
	*epoch.Env
	// ReserveState reports whether the memory budget allows StateSize to grow by bytes.
	ReserveState func(bytes int64) bool
	// ReserveSession reports whether the broker can have another share session.
	ReserveSession func() bool
}

// Group is a share group. It is not safe for concurrent use.
type Group struct {
	*epoch.Group[Subscription, *Subscription]

	// HasTarget reports whether the group has a dead-letter topic. Nil means that it has none.
	HasTarget func() bool
	failures  failures

	topics     map[kafka.TopicID]*topic // by ID, so a recreated topic starts afresh
	stateBytes int64
	lastAck    int64 // Unix ms

	sessions     map[sessionKey]*session
	sessionBytes int64
	nextExpiry   time.Time // when to look for expired locks and sessions; zero if there are none

	changed []Key           // partitions that are dirty
	dropped []kafka.TopicID // topics whose removal is unsaved

	changedTopics []kafka.TopicID // see TakeChangedTopics
}

type topic struct {
	name       string
	partitions []partition
}

// New returns an empty group.
func New() *Group {
	return &Group{Group: epoch.New[Subscription](Type), topics: map[kafka.TopicID]*topic{}, sessions: map[sessionKey]*session{}}
}

// InUse reports whether the group has members or delivery state, which never expires.
func (g *Group) InUse() bool { return g.Group.InUse() || len(g.topics) > 0 }

// Size returns the estimated bytes of the members and sessions.
func (g *Group) Size() int64 { return g.Group.Size() + g.sessionBytes }

// StateSize returns the estimated bytes of the delivery state.
func (g *Group) StateSize() int64 { return g.stateBytes }

// Summary describes the group. A share group with members is always stable.
func (g *Group) Summary() epoch.Summary {
	s := g.Group.Summary()
	if s.Members > 0 {
		s.State = epoch.Stable
	}
	return s
}

// partition returns the state of a partition, or nil.
func (g *Group) partition(k Key) *partition {
	if t := g.topics[k.Topic]; t != nil && k.Partition >= 0 && int(k.Partition) < len(t.partitions) {
		return &t.partitions[k.Partition]
	}
	return nil
}

func (g *Group) allPartitions(yield func(Key, *partition) bool) {
	for id, t := range g.topics {
		for i := range t.partitions {
			if !yield(Key{id, int32(i)}, &t.partitions[i]) {
				return
			}
		}
	}
}

// edit applies f to an existing partition. It then accounts for the change, and wakes
// the fetches that can proceed.
func (g *Group) edit(k Key, f func(*partition)) {
	p := g.partition(k)
	before := *p
	f(p)
	if p.failed {
		g.admitFailures(k, p)
	}
	p.normalize()
	g.stateBytes += p.size() - before.size()
	if p.dirty && !before.dirty {
		g.changed = append(g.changed, k)
	}
	windowOpened := p.full && p.start > before.start
	if p.freed || windowOpened {
		p.freed, p.full = false, false
		g.wakeFetches(k)
	}
}

func (p *partition) size() int64 {
	return partitionSize + spanSize*int64(max(len(p.spans)-reservedSpans, 0))
}

// reserveTopics reserves the memory that track needs.
func (g *Group) reserveTopics(env *Env, topics ...*metadata.Topic) error {
	var growth int64
	for _, t := range topics {
		if known := g.topics[t.ID]; known != nil {
			growth += partitionSize * int64(int(t.Partitions)-len(known.partitions))
		} else {
			growth += topicSize + partitionSize*int64(t.Partitions)
		}
	}
	if !env.ReserveState(growth) {
		return epoch.ErrBudget
	}
	return nil
}

// track adds the missing partitions of a topic. Those of a known topic are newer than
// the subscription, so they are read from the beginning.
func (g *Group) track(id kafka.TopicID, name string, partitions int32) {
	t := g.topics[id]
	start := int64(0)
	if t == nil {
		t = &topic{name: name}
		start = NoOffset
		g.topics[id] = t
		g.changedTopics = append(g.changedTopics, id)
		g.stateBytes += topicSize
	}
	for i := int32(len(t.partitions)); i < partitions; i++ {
		t.partitions = append(t.partitions, partition{start: start, dirty: true})
		g.stateBytes += partitionSize
		g.changed = append(g.changed, Key{id, i})
	}
}

// dropTopic removes the state of a topic and reports whether there was any.
func (g *Group) dropTopic(id kafka.TopicID) bool {
	t := g.topics[id]
	if t == nil {
		return false
	}
	g.stateBytes -= topicSize
	for i := range t.partitions {
		g.abandonLetters(Key{id, int32(i)}, t.partitions[i].end(), errDeleted)
		g.stateBytes -= t.partitions[i].size()
	}
	delete(g.topics, id)
	g.dropped = append(g.dropped, id)
	g.changedTopics = append(g.changedTopics, id)
	return true
}

// HasTopic reports whether the group has state for a topic.
func (g *Group) HasTopic(id kafka.TopicID) bool { return g.topics[id] != nil }

// TopicName returns the name of a topic for which the group has state, or "".
func (g *Group) TopicName(id kafka.TopicID) string {
	if t := g.topics[id]; t != nil {
		return t.name
	}
	return ""
}

// TopicIDs yields the topics for which the group has state.
func (g *Group) TopicIDs() iter.Seq[kafka.TopicID] { return maps.Keys(g.topics) }

// TakeChangedTopics returns the topics whose state was added or removed since the last call.
func (g *Group) TakeChangedTopics() []kafka.TopicID {
	changed := g.changedTopics
	g.changedTopics = nil
	return changed
}
