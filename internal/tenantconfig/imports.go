package tenantconfig

import (
	"context"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// CheckUnsubscribed rejects a change of imports that gives a local name another meaning while a
// group subscribes to it. The members would apply their positions to the other topic.
//
// It asks all brokers, so it must not run inside a metadata update. A member that joins between
// the check and the commit is like a consumer without a group: it gains no access, but must restart.
func (s *Service) CheckUnsubscribed(ctx context.Context, e stored.Edit) error {
	for _, change := range e.Changes {
		old, next := change.Old.Namespace(), change.Next.Namespace()
		changed := old.ChangedImports(next)
		if len(changed) == 0 || old.Prefix() != next.Prefix() { // with another prefix, members have other groups
			continue
		}
		var topics []string
		localOf := map[string]string{}
		for _, local := range changed {
			// A classic member without a grant subscribes to the second name; see embeddedNames in package groupapi.
			for _, topic := range []string{old.Inward(codec.TopicName, local), old.Prefix() + local} {
				topics = append(topics, topic)
				localOf[topic] = local
			}
		}
		group, topic, err := s.broker.FindSubscriber(ctx, old.Prefix(), topics)
		if err != nil {
			return err
		}
		if group != "" {
			return stored.Invalid(stored.ConfigName(change.Name, stored.KeyImports),
				"the name %s cannot change its meaning while group %q subscribes to it "+
					"(stop the group's members first; one that has crashed counts until its session times out)",
				localOf[topic], kafka.TruncateName(group))
		}
	}
	return nil
}
