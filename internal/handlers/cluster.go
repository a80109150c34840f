package handlers

import (
	"slices"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
)

// Cluster is the handlers' only source of broker, leader and coordinator
// information. Its methods must be safe for concurrent use and must not block.
type Cluster interface {
	// ID returns the cluster ID.
	ID() string
	// Self returns the ID of this broker.
	Self() kafka.BrokerID
	// Brokers returns the IDs of the live brokers.
	Brokers() []kafka.BrokerID
	// Endpoint returns the address of a broker for a client that is connected
	// to the endpoint local of this broker.
	Endpoint(broker kafka.BrokerID, local cluster.Endpoint) cluster.Endpoint
	// Controller returns the assignment of the metadata log.
	Controller() cluster.Assignment
	// Assignment returns the leader and the replicas of an existing partition.
	Assignment(topic kafka.TopicID, index int32) cluster.Assignment
	// Coordinator returns the broker that coordinates a key, or a *kafka.Error
	// if none is available.
	Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error)
}

var _ Cluster = (*cluster.SingleNode)(nil)

// endpoint returns the address of a broker to advertise to the client.
func (c *call) endpoint(broker kafka.BrokerID) cluster.Endpoint {
	l := &c.conn.Listener
	return c.h.Cluster.Endpoint(broker, cluster.Endpoint{Listener: l.Name, Host: l.Host, Port: int32(l.Port)})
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
