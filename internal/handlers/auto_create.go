package handlers

import (
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// autoCreate creates the missing topics in one commit, skipping those that are invalid
// or unauthorized, and updates c.image.
//
// The response describes the new topics, because a group leader that is told "unknown"
// assigns nothing and may never ask again. It withholds those that were just deleted,
// because the client is probably checking the deletion.
func (c *call) autoCreate(requested []message.MetadataRequestTopic) (withheld map[string]bool) {
	missing := c.creatableTopics(requested)
	if len(missing) == 0 {
		return nil
	}
	var created []*metadata.Topic
	growth := partitionGrowth{partitions: c.h.Partitions}
	err := c.update(func(d *metadata.Draft) error {
		created = nil
		for _, name := range missing {
			if t, ok := c.autoCreateOne(d, &growth, name); ok {
				created = append(created, t)
			}
		}
		return nil
	})
	growth.report(c.owner())
	if err != nil {
		if fields, ok := c.allowLog(&c.h.failureLog, err.Error); ok {
			c.h.log.Warn("cannot auto-create topics", append(fields, zap.Strings("topic", missing), zap.Error(err))...)
		}
		return nil
	}
	c.image = c.h.Metadata.Image()
	withheld = map[string]bool{}
	isGroupMember := len(c.members) > 0
	for _, t := range created {
		c.logTopic("topic created", t, zap.String("why", "auto-created"))
		if !isGroupMember && c.h.deletions.isRecent(t.Name, c.now) {
			withheld[t.Name] = true
		}
	}
	return withheld
}

// autoCreateOne adds a topic to the draft if the limits on partitions and
// controller_mutation_rate allow it. A client in debt is not muted, because the
// connection may carry records for other topics and the client retries anyway.
func (c *call) autoCreateOne(d *metadata.Draft, growth *partitionGrowth, name string) (*metadata.Topic, bool) {
	n := d.Broker.NumPartitions
	origin := metadata.Origin{Creator: c.owner(), AutoCreated: true, ReplicationFactor: d.Broker.ReplicationFactor}
	if c.checkNewTopic(&d.Image, name) != nil || growth.check(d, name, origin.Creator, n) != nil {
		return nil, false
	}
	if _, ok := c.chargeTopicOnce(name, n, true); !ok {
		return nil, false
	}
	if err := growth.add(metadata.TopicCreated{Name: name, ID: newTopicID(), Partitions: n, Configs: origin.With(nil)}); err != nil {
		return nil, false
	}
	return d.Topic(name)
}

// isNeverAutoCreated covers imports and Kafka's internal topics. kaasd does not write to those, and a
// stored __consumer_offsets would hide the one that the group coordinator serves.
func (c *call) isNeverAutoCreated(name string) bool {
	return c.isImport(name) || kafka.IsInternalTopic(c.localTopic(name))
}

func (c *call) creatableTopics(requested []message.MetadataRequestTopic) []string {
	var names []string
	for _, t := range requested {
		if t.Name == nil || !t.TopicID.IsZero() || c.isNeverAutoCreated(*t.Name) || c.checkNewTopic(c.image, *t.Name) != nil {
			continue
		}
		if c.isAuthorized(kafka.OpDescribe, kafka.TopicResource(*t.Name)) && c.authorizeCreate(*t.Name) == nil {
			names = append(names, *t.Name)
		}
	}
	return names
}
