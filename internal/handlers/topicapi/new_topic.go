package topicapi

import (
	"strings"
	"uuid"

	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// localTopic returns the name by which the client knows a topic.
func localTopic(c *request.Call, name string) string { return c.Names.Local(kafka.TopicResource(name)) }

// checkClientTopic validates the name of a topic that the client creates. In a namespace,
// the reserved names are local ones, and the error does not name a foreign topic.
func checkClientTopic(c *request.Call, m *metadata.Image, name string) error {
	if c.Names == nil {
		return checkNewTopic(m, name)
	}
	if local := localTopic(c, name); local == offsetstopic.Name || strings.HasPrefix(local, kafka.InternalPrefix) {
		return checkNewTopic(m, local) // fails, whatever m has
	}
	if other, collides := m.CollidingTopic(name); collides && !c.Names.Contains(kafka.TopicResource(other.Name)) {
		return kafka.Errorf(kafka.InvalidTopic, "topic name %q is not available (choose another one)", name)
	}
	return m.CheckNewTopic(name)
}

// checkNewTopic is Image.CheckNewTopic for a topic that is yet to be stored. The image
// itself must accept __consumer_offsets, which earlier releases could store.
func checkNewTopic(image *metadata.Image, name string) error {
	if name == offsetstopic.Name {
		return kafka.Errorf(kafka.TopicAlreadyExists, "internal topic %q already exists", name)
	}
	return image.CheckNewTopic(name)
}

func newTopicID() kafka.TopicID { return kafka.TopicID(uuid.New()) }

// authorizeCreate checks for the Create permission on the cluster or the topic.
func authorizeCreate(c *request.Call, name string) error {
	if c.IsAuthorized(kafka.OpCreate, kafka.Cluster) {
		return nil
	}
	return c.Authorize(kafka.OpCreate, kafka.TopicResource(name))
}
