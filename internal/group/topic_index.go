package group

import (
	"maps"
	"slices"
	"sync"

	"kaasd/internal/kafka"
)

// topicIndex finds the groups that have committed offsets, pending offsets or share state for a
// topic. The deletion of a topic, during which no other metadata can change, visits only those.
type topicIndex struct {
	mu     sync.Mutex
	groups map[kafka.TopicID]map[*group]struct{}
}

// update applies the changes of a locked group since its last update.
func (x *topicIndex) update(g *group) {
	changed := g.takeChangedTopics()
	if len(changed) == 0 {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, id := range changed {
		if g.removed || !g.hasTopic(id) {
			x.remove(id, g)
		} else {
			x.add(id, g)
		}
	}
}

func (x *topicIndex) add(id kafka.TopicID, g *group) {
	if x.groups == nil {
		x.groups = map[kafka.TopicID]map[*group]struct{}{}
	}
	if x.groups[id] == nil {
		x.groups[id] = map[*group]struct{}{}
	}
	x.groups[id][g] = struct{}{}
}

func (x *topicIndex) remove(id kafka.TopicID, g *group) {
	delete(x.groups[id], g)
	if len(x.groups[id]) == 0 {
		delete(x.groups, id)
	}
}

// topics returns the topics that any group has.
func (x *topicIndex) topics() []kafka.TopicID {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Collect(maps.Keys(x.groups))
}

// find returns the groups that have any of the topics, and for each one those topics.
func (x *topicIndex) find(ids []kafka.TopicID) map[*group][]kafka.TopicID {
	x.mu.Lock()
	defer x.mu.Unlock()
	found := map[*group][]kafka.TopicID{}
	for _, id := range ids {
		for g := range x.groups[id] {
			found[g] = append(found[g], id)
		}
	}
	return found
}

// takeChangedTopics returns the topics that g may have gained or lost since the last call.
func (g *group) takeChangedTopics() []kafka.TopicID {
	changed := g.offsets.changed
	g.offsets.changed = nil
	for _, txn := range g.pending {
		changed = append(changed, txn.offsets.changed...)
		txn.offsets.changed = nil
	}
	if m, ok := g.share(); ok {
		changed = append(changed, m.TakeChangedTopics()...)
	}
	return changed
}

// markTopicsChanged makes the next update check every topic of g. Call it before g loses state
// as a whole.
func (g *group) markTopicsChanged() {
	changed := slices.AppendSeq(g.takeChangedTopics(), maps.Keys(g.offsets.byID))
	for _, txn := range g.pending {
		changed = slices.AppendSeq(changed, maps.Keys(txn.offsets.byID))
	}
	if m, ok := g.share(); ok {
		changed = slices.AppendSeq(changed, m.TopicIDs())
	}
	g.offsets.changed = changed
}

func (g *group) hasTopic(id kafka.TopicID) bool {
	if g.offsets.byID[id] != nil {
		return true
	}
	for _, txn := range g.pending {
		if txn.offsets.byID[id] != nil {
			return true
		}
	}
	m, ok := g.share()
	return ok && m.HasTopic(id)
}
