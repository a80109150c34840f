package handlers

import (
	"context"
	"slices"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Cluster is the handlers' only source of broker, leader and coordinator
// information. Its methods must be safe for concurrent use, and only those with a
// context may block.
type Cluster interface {
	// ID returns the cluster ID.
	ID() string
	// Self returns the ID of this broker.
	Self() kafka.BrokerID
	// Brokers returns the IDs of the live brokers.
	Brokers() []kafka.BrokerID
	// Endpoint returns the address of a broker for a client that is connected
	// to the endpoint local of this broker. The host is empty if the broker is gone
	// or lacks that listener.
	Endpoint(broker kafka.BrokerID, local cluster.Endpoint) cluster.Endpoint
	// Rack returns the rack of a broker. It is empty if the broker has none or is gone.
	Rack(broker kafka.BrokerID) string
	// Controller returns the assignment of the metadata log.
	Controller() cluster.Assignment
	// Assignment returns the leader and the replicas of an existing partition. The
	// leader may be cluster.NoBroker.
	Assignment(topic kafka.TopicID, index int32) cluster.Assignment
	// Coordinator returns the broker that coordinates a key, or a *kafka.Error
	// if none is available.
	Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error)
	// CoordinatorLog returns the log whose leader is the Coordinator of a key.
	CoordinatorLog(t cluster.CoordinatorType, key string) cluster.LogID
	// Moving reports whether a log is early in a move, and so about to have a
	// new leader. arriving means that this broker is loading it.
	Moving(log cluster.LogID) (moving, arriving bool)
	// AwaitMoves waits until each log in turn is not Moving, or until ctx ends.
	AwaitMoves(ctx context.Context, logs []cluster.LogID)
	// Serving reports whether this broker is in contact with the cluster.
	Serving() bool
	// AwaitLeaders waits until the first partitions of a topic have leaders.
	AwaitLeaders(ctx context.Context, topic kafka.TopicID, partitions int32) error
	// Reassign starts to move partitions to brokers, where they then stay.
	// cluster.NoBroker leaves the choice to the controller again.
	Reassign(ctx context.Context, targets map[cluster.LogID]kafka.BrokerID) error
	// Pinned reports whether Reassign has chosen a broker for a partition.
	Pinned(topic kafka.TopicID, index int32) bool
	// Reassignments returns the unfinished moves that Reassign has started.
	Reassignments() []cluster.Move
}

var _ Cluster = (*cluster.SingleNode)(nil)

// clustered reports whether the broker runs in cluster mode.
func (h *Handlers) clustered() bool { return h.RemoteStore != nil }

// endpoint returns the address of a broker to advertise to the client.
func (s *session) endpoint(broker kafka.BrokerID) cluster.Endpoint {
	l := &s.conn.Listener
	return s.h.Cluster.Endpoint(broker, cluster.Endpoint{Listener: l.Name, Host: l.Host, Port: int32(l.Port)})
}

// reachable is like endpoint, and reports whether the broker has an address.
func (s *session) reachable(broker kafka.BrokerID) (cluster.Endpoint, bool) {
	if broker == cluster.NoBroker {
		return cluster.Endpoint{}, false
	}
	e := s.endpoint(broker)
	return e, e.Host != "" || broker == s.h.Cluster.Self()
}

// listedBrokers returns the live brokers that the client can reach. If there are none, as before
// the only broker has registered, it returns this one: some clients never ask again after an empty list.
func (c *call) listedBrokers() []message.MetadataResponseBroker {
	var brokers []message.MetadataResponseBroker
	add := func(id kafka.BrokerID) {
		if e, ok := c.reachable(id); ok {
			brokers = append(brokers, message.MetadataResponseBroker{NodeID: int32(id), Host: e.Host, Port: e.Port, Rack: c.h.rack(id)})
		}
	}
	for _, id := range c.h.Cluster.Brokers() {
		add(id)
	}
	if len(brokers) == 0 {
		add(c.h.Cluster.Self())
	}
	return brokers
}

// rack returns the rack of a broker, or nil.
func (h *Handlers) rack(broker kafka.BrokerID) *string { return orNull(h.Cluster.Rack(broker)) }

// controller returns the broker to advertise as the controller. Every broker serves
// admin requests, so this one stands in if the client cannot reach the real one.
func (c *call) controller() kafka.BrokerID {
	id := c.h.Cluster.Controller().Leader
	if _, ok := c.reachable(id); ok {
		return id
	}
	return c.h.Cluster.Self()
}

// checkReplicas checks that an assignment lists distinct, live brokers.
func (h *Handlers) checkReplicas(replicas []int32) error {
	if len(replicas) == 0 {
		return kafka.Errorf(kafka.InvalidReplicaAssignment, "the replica list is empty")
	}
	brokers := h.Cluster.Brokers()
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
