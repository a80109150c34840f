package handlers

import (
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// errHiddenTopics does not name the topics, which would disclose them.
var errHiddenTopics = kafka.Errorf(kafka.TopicAuthorizationFailed, "the group uses topics that the client may not describe")

// admitConsumerGroup checks that consumer groups are enabled, and authorizes op.
func (c *call) admitConsumerGroup(op kafka.Operation, name string) error {
	return c.admitGroupProtocol(metadata.GroupVersion, c.image.GroupConfig(name).Consumer.Enabled, op, name)
}

// admitShareGroup checks that share groups are enabled, and authorizes op.
func (c *call) admitShareGroup(op kafka.Operation, name string) error {
	return c.admitGroupProtocol(metadata.ShareVersion, true, op, name)
}

// admitStreamsGroup checks that streams groups are enabled, and authorizes op.
func (c *call) admitStreamsGroup(op kafka.Operation, name string) error {
	return c.admitGroupProtocol(metadata.StreamsVersion, c.image.GroupConfig(name).Streams.Enabled, op, name)
}

func (c *call) admitGroupProtocol(f metadata.Feature, enabled bool, op kafka.Operation, name string) error {
	switch {
	case !enabled:
		return kafka.Errorf(kafka.UnsupportedVersion, "the group protocol is not listed in group.coordinator.rebalance.protocols")
	case c.image.FeatureLevel(f) == 0:
		return kafka.Errorf(kafka.UnsupportedVersion, "the group protocol is disabled: feature %s is at level 0", f.Name)
	}
	return c.authorize(op, kafka.GroupResource(name))
}

func (c *call) mayDescribeTopic(name string) bool {
	return c.isAuthorized(kafka.OpDescribe, kafka.TopicResource(name))
}

func (c *call) authorizeDescribeAll(topics []string) error {
	for _, name := range topics {
		if err := c.authorize(kafka.OpDescribe, kafka.TopicResource(name)); err != nil {
			return err
		}
	}
	return nil
}

// checkDescribedGroup rejects an empty group ID in a describe request.
func checkDescribedGroup(name string) error {
	if name == "" {
		return kafka.Errorf(kafka.InvalidGroupID, "the group ID is empty")
	}
	return nil
}
