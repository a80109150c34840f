package handlers

import (
	"uuid"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

// topic looks up a topic by name or ID and authorizes op on it. An unknown name is
// reported only to authorized clients. An unknown ID is always reported, because it has
// no name to authorize.
func (c *call) topic(name string, id kafka.TopicID, byID bool, op kafka.Operation) (*metadata.Topic, error) {
	t, ok := c.topics().TopicByID(id)
	if !byID {
		t, ok = c.topics().Topic(name)
	}
	switch {
	case !ok && c.catchUp():
		return c.topic(name, id, byID, op)
	case !ok && byID:
		return nil, kafka.Errorf(kafka.UnknownTopicID, "topic ID %s does not exist", id)
	case ok:
		name = t.Name
	}
	if err := c.authorizeTopic(op, name, id, byID); err != nil {
		return nil, err
	}
	if !ok {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "topic %q does not exist", name)
	}
	return t, nil
}

// partition returns a partition of t that this broker leads. It may just have been added
// through another broker.
func (c *call) partition(t *metadata.Topic, index int32) (*partition.Partition, error) {
	if isDerived(t) {
		return nil, errReadOnlyTopic
	}
	if !c.h.Cluster.Serving() { // even the offsets of the log may be outdated
		return nil, errNotServing
	}
	if index >= t.Partitions {
		c.catchUp()
		if current, ok := c.image.TopicByID(t.ID); ok {
			t = current
		}
	}
	return c.h.Partitions.Get(t, index)
}

// knownPartition returns the topic of a partition that exists, on any broker.
func (c *call) knownPartition(topic string, index int32) (*metadata.Topic, error) {
	t, ok := c.image.Topic(topic)
	if !ok {
		return nil, errUnknownTopic
	}
	return t, partition.CheckIndex(t, index)
}

// authorizeTopic is like authorize, but its error does not reveal the name of a topic
// that was requested by ID.
func (c *call) authorizeTopic(op kafka.Operation, name string, id kafka.TopicID, byID bool) error {
	err := c.authorize(op, kafka.TopicResource(name))
	if err != nil && byID {
		return kafka.Errorf(kafka.TopicAuthorizationFailed, "%s has no permission for %s on the topic with ID %s", c.principal(), op, id)
	}
	return err
}

func newTopicID() kafka.TopicID { return kafka.TopicID(uuid.New()) }

var (
	errUnknownTopic   = kafka.Errorf(kafka.UnknownTopicOrPartition, "%s", kafka.UnknownTopicOrPartition.Text())
	errUnknownTopicID = kafka.Errorf(kafka.UnknownTopicID, "%s", kafka.UnknownTopicID.Text())
)

// authorizeCreate checks for the Create permission on the cluster or the topic.
func (c *call) authorizeCreate(name string) error {
	if c.isAuthorized(kafka.OpCreate, kafka.Cluster) {
		return nil
	}
	return c.authorize(kafka.OpCreate, kafka.TopicResource(name))
}

// logTopic logs a change to a topic.
func (c *call) logTopic(event string, t *metadata.Topic, more ...zap.Field) {
	c.h.log.Info(event, append(append(c.logFields(), zap.String("topic", t.Name), zap.Int32("partitions", t.Partitions)), more...)...)
}

// topicRef is a request's reference to a topic, by name or ID.
type topicRef struct {
	name  string
	named bool
	id    kafka.TopicID
}

func (r topicRef) find(m topicView) (*metadata.Topic, bool) {
	if r.named {
		return m.Topic(r.name)
	}
	return m.TopicByID(r.id)
}
