package group

import (
	"slices"

	"kaasd/internal/group/consumer"
	"kaasd/internal/group/share"
	"kaasd/internal/group/streams"
)

// SubscriberQuery asks for a group that begins with Prefix, and whose members subscribe to one of Topics.
type SubscriberQuery struct {
	Prefix string
	Topics []string
}

// Subscriber is the result of a SubscriberQuery. It is zero if there is no such group.
type Subscriber struct{ Group, Topic string }

// FindSubscriber searches the groups on this broker.
func (s *Shards) FindSubscriber(q SubscriberQuery) (found Subscriber, err error) {
	coordinators, err := s.Complete()
	if err != nil {
		return found, err
	}
	for _, c := range coordinators {
		for _, g := range c.shard.Load().within(q.Prefix) {
			g.read(func() {
				if i := slices.IndexFunc(q.Topics, g.members.Subscriptions()); i >= 0 && g.members.InUse() {
					found = Subscriber{g.name, q.Topics[i]}
				}
			})
			if found.Group != "" {
				return found, nil
			}
		}
	}
	return found, nil
}

// NamedTopics returns the topics that a member of a consumer, share or streams group has named in
// earlier heartbeats. The slice must not be modified.
func (c *Coordinator) NamedTopics(name, memberID string) (topics []string) {
	g := c.shard.Load().find(name)
	g.read(func() {
		switch m := g.members.(type) {
		case *consumer.Group:
			if member := m.Member(memberID); member != nil {
				topics = member.Details.Names
			}
		case *share.Group:
			if member := m.Member(memberID); member != nil {
				topics = member.Details.Topics()
			}
		case *streams.Group:
			topics = m.Topics()
		}
	})
	return topics
}

// ShareTopics returns the topics for which a share group has delivery state.
func (c *Coordinator) ShareTopics(name string) (topics []string) {
	g := c.shard.Load().find(name)
	g.observe(func() {
		if m, ok := g.share(); ok {
			for id := range m.TopicIDs() {
				topics = append(topics, m.TopicName(id))
			}
		}
	})
	return topics
}
