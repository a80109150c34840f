package metadata

import (
	"errors"
	"strings"

	"kaasd/internal/kafka"
)

// The configs of dead letters (KIP-1191).
const (
	DeadLetterTopicConfig  = "errors.deadletterqueue.topic.name"         // of a group
	DeadLetterCopyConfig   = "errors.deadletterqueue.copy.record.enable" // of a group
	DeadLetterEnableConfig = "errors.deadletterqueue.group.enable"       // of a topic
)

func checkDeadLetterTopic(name string) error {
	if name == "" {
		return nil
	}
	if strings.HasPrefix(name, "__") {
		return errors.New("the name of a dead-letter topic must not begin with __")
	}
	if err := kafka.CheckTopicName(name); err != nil {
		return errors.New(kafka.MessageOf(err))
	}
	return nil
}

// CheckDeadLetterTenant returns InvalidConfig unless a group and its dead-letter topic belong to the
// same stored tenant, or both to none.
func (m *Image) CheckDeadLetterTenant(group, topic string) error {
	if m.Tenants().OfName(group) == m.Tenants().OfName(topic) {
		return nil
	}
	return kafka.Errorf(kafka.InvalidConfig,
		"group %q and its dead-letter topic %q must belong to the same tenant by their prefixes, or both to none", group, topic)
}
