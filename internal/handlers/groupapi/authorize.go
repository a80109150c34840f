package groupapi

import (
	"kaasd/internal/group/epoch"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// admitConsumerGroup checks that consumer groups are enabled, and authorizes op.
func admitConsumerGroup(c *request.Call, op kafka.Operation, name string) error {
	return c.AdmitGroupProtocol(metadata.GroupVersion, c.Image.GroupConfig(name).Consumer.Enabled, op, name)
}

// admitStreamsGroup checks that streams groups are enabled, and authorizes op.
func admitStreamsGroup(c *request.Call, op kafka.Operation, name string) error {
	return c.AdmitGroupProtocol(metadata.StreamsVersion, c.Image.GroupConfig(name).Streams.Enabled, op, name)
}

func authorizeDescribeAll(c *request.Call, topics []string) error {
	for _, name := range topics {
		if err := c.Authorize(kafka.OpDescribe, kafka.TopicResource(name)); err != nil {
			return err
		}
	}
	return nil
}

// reauthorizeSubscription checks that a member may still describe the imports that it subscribed to
// earlier. Its assignments would otherwise reveal changes of a topic after the owner has revoked
// the grant. A heartbeat that replaces the subscription, joins or leaves needs no check.
func reauthorizeSubscription(c *request.Call, groupID, memberID string, memberEpoch int32, isReplaced bool) error {
	if !c.Names.HasImports() || isReplaced || memberEpoch <= epoch.JoinEpoch {
		return nil
	}
	for _, topic := range c.Broker.Groups.For(groupID).NamedTopics(groupID, memberID) {
		if err := c.ReauthorizeImport(kafka.OpDescribe, topic); err != nil {
			return err
		}
	}
	return nil
}
