package coordinator

import (
	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
)

// View locates the logs of a cluster. It can be out of date. Its methods are safe for
// concurrent use and do not block.
type View interface {
	// Assignment returns the owner of a partition or of a coordinator's log. Leader
	// is negative if there is none.
	Assignment(topic kafka.TopicID, index int32) cluster.Assignment
	// Coordinator returns the broker that coordinates a key.
	Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error)
}

var _ View = (*cluster.SingleNode)(nil)
