package topicapi

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

// placement maps partitions to the brokers that are to lead them.
type placement map[cluster.LogID]kafka.BrokerID

// add selects the first of a checked list of replicas. A partition has no followers, so
// the others have no effect.
func (p placement) add(t *metadata.Topic, index int32, replicas []int32) {
	p[cluster.LogID{Topic: t.ID, Partition: index}] = kafka.BrokerID(replicas[0])
}

// checkReplicas checks that an assignment lists distinct, live brokers.
func checkReplicas(b *request.Broker, replicas []int32) error {
	if len(replicas) == 0 {
		return kafka.Errorf(kafka.InvalidReplicaAssignment, "the replica list is empty")
	}
	brokers := b.Cluster.Brokers()
	for i, id := range replicas {
		switch {
		case !slices.Contains(brokers, kafka.BrokerID(id)):
			return kafka.Errorf(kafka.InvalidReplicaAssignment, "broker %d does not exist (available brokers: %v)", id, brokers)
		case slices.Contains(replicas[:i], id):
			return kafka.Errorf(kafka.InvalidReplicaAssignment, "broker %d appears more than once in the replica list", id)
		}
	}
	return nil
}

// knownPartition returns the topic of a partition that exists, on any broker.
func knownPartition(c *request.Call, topic string, index int32) (*metadata.Topic, error) {
	t, ok := c.Image.Topic(topic)
	if !ok {
		return nil, request.ErrUnknownTopic
	}
	return t, partition.CheckIndex(t, index)
}

// leaderTimeout bounds the waits for a placement and for new leaders.
const leaderTimeout = 10 * time.Second

// place starts to move partitions.
func place(c *request.Call, p placement) error {
	if len(p) == 0 {
		return nil
	}
	defer c.AddCommitWait(time.Now())
	ctx, cancel := context.WithTimeout(c.Ctx, leaderTimeout)
	defer cancel()
	err := c.Broker.Cluster.Reassign(ctx, p)
	if kafka.CodeOf(err) == kafka.UnknownServerError {
		return kafka.Hide(kafka.RequestTimedOut, err)
	}
	return err
}

// awaitLeaders waits until the topics without an error can be used. They exist in any
// case, so it gives up silently, early enough for the response to arrive in time.
func awaitLeaders(c *request.Call, topics []*metadata.Topic, errs []error, timeoutMs int32) {
	defer c.AddCommitWait(time.Now())
	ctx, cancel := context.WithDeadline(c.Ctx, c.Now.Add(min(time.Duration(timeoutMs)*time.Millisecond/2, leaderTimeout)))
	defer cancel()
	for i, t := range topics {
		if errs[i] == nil && c.Broker.Cluster.AwaitLeaders(ctx, t.ID, t.Partitions) != nil {
			return
		}
	}
}
