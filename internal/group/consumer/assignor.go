package consumer

import (
	"cmp"
	"encoding/binary"
	"slices"

	"kaasd/internal/group/epoch"
	"kaasd/internal/metadata"
)

// topic is an existing topic with at least one subscriber.
type topic struct {
	*metadata.Topic
	subscribers []int    // ascending indexes of members
	racks       []string // of each partition's leader; nil in all topics if racks do not matter
}

// subscribersKey is equal for topics that have the same subscribers.
func (t *topic) subscribersKey() string {
	var key []byte
	for _, i := range t.subscribers {
		key = binary.AppendUvarint(key, uint64(i))
	}
	return string(key)
}

func (t *topic) unit(partition int32) epoch.Unit {
	return epoch.Unit{Topic: t.ID, Partition: partition}
}

// assignors return the partitions of each member.
var assignors = map[string]func(members []*Member, topics []topic) [][]epoch.Unit{
	"uniform": assignUniform,
	"range":   assignRange,
}

// selectAssignor returns the assignor that most members prefer. The order of
// group.consumer.assignors breaks ties.
func selectAssignor(env *epoch.Env, members []*Member) string {
	votes := map[string]int{}
	for _, m := range members {
		votes[m.Details.Assignor]++
	}
	return slices.MaxFunc(env.Config.Consumer.Assignors, func(a, b string) int { return votes[a] - votes[b] })
}

// assign computes a new target assignment.
func (g *Group) assign(env *epoch.Env) {
	members, topics := g.assignorInput(env)
	partitions := 0
	for _, t := range topics {
		partitions += int(t.Partitions)
	}
	g.SetTarget(env, members, partitions, func() [][]epoch.Unit { return assignors[selectAssignor(env, members)](members, topics) })
	g.leaders = leaderWatch{} // the assignor may have seen them in the middle of a move
}

func (g *Group) assignorInput(env *epoch.Env) (members []*Member, topics []topic) {
	// A static member keeps its position when a restart changes its member ID.
	members = g.Members()
	slices.SortStableFunc(members, func(a, b *Member) int { return cmp.Compare(cmp.Or(a.InstanceID, a.ID), cmp.Or(b.InstanceID, b.ID)) })
	subscribers := map[string][]int{}
	for i, m := range members {
		for _, name := range m.Details.Topics() {
			subscribers[name] = append(subscribers[name], i)
		}
	}
	leaders := g.leaderRacks(env)
	for _, name := range g.SubscribedTopics() {
		if t, ok := env.Topics.Topic(name); ok {
			topics = append(topics, topic{t, subscribers[name], racksOf(t, leaders)})
		}
	}
	return members, topics
}

// assignRange gives each subscriber of a topic consecutive partitions. Topics with
// the same subscribers and partition count are therefore co-partitioned.
func assignRange(members []*Member, topics []topic) [][]epoch.Unit {
	if anyLocal(members, topics) {
		return assignRangeByRack(members, topics)
	}
	assigned := make([][]epoch.Unit, len(members))
	for _, t := range topics {
		var next int32
		for position, i := range t.subscribers {
			remaining := int32(len(t.subscribers) - position)
			for range (t.Partitions - next + remaining - 1) / remaining {
				assigned[i] = append(assigned[i], t.unit(next))
				next++
			}
		}
	}
	return assigned
}
