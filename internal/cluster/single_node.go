package cluster

import (
	"context"

	"kaasd/internal/kafka"
)

// SingleNode is a cluster of one broker, which is the controller, the leader of
// every partition and the coordinator of every key. It is immutable.
type SingleNode struct {
	id, rack   string
	assignment Assignment
}

// NewSingleNode returns the cluster that consists of broker self. leaderEpoch
// must be the epoch that the broker's logs write into their batches.
func NewSingleNode(clusterID string, self kafka.BrokerID, leaderEpoch int32) *SingleNode {
	replicas := []int32{int32(self)}
	return &SingleNode{id: clusterID, assignment: Assignment{Leader: self, LeaderEpoch: leaderEpoch, Replicas: replicas, ISR: replicas}}
}

// WithRack returns a copy of s whose broker is in a rack.
func (s *SingleNode) WithRack(rack string) *SingleNode {
	return &SingleNode{id: s.id, rack: rack, assignment: s.assignment}
}

// ID returns the cluster ID.
func (s *SingleNode) ID() string { return s.id }

// Self returns the ID of this broker.
func (s *SingleNode) Self() kafka.BrokerID { return s.assignment.Leader }

// Brokers returns only this broker.
func (s *SingleNode) Brokers() []kafka.BrokerID { return []kafka.BrokerID{s.Self()} }

// Endpoint returns local, because there is no other broker.
func (s *SingleNode) Endpoint(_ kafka.BrokerID, local Endpoint) Endpoint { return local }

// Rack returns the rack of this broker, because there is no other.
func (s *SingleNode) Rack(kafka.BrokerID) string { return s.rack }

// Controller returns the assignment of the metadata log.
func (s *SingleNode) Controller() Assignment { return s.assignment }

// Assignment returns the same assignment for every partition.
func (s *SingleNode) Assignment(kafka.TopicID, int32) Assignment { return s.assignment }

// Coordinator returns this broker for every key.
func (s *SingleNode) Coordinator(CoordinatorType, string) (kafka.BrokerID, error) {
	return s.Self(), nil
}

// CoordinatorLog returns the same log for every key.
func (s *SingleNode) CoordinatorLog(CoordinatorType, string) LogID { return LogID{} }

// Moving returns false, because there is no other broker.
func (s *SingleNode) Moving(LogID) (moving, arriving bool) { return false, false }

// AwaitMoves returns at once.
func (s *SingleNode) AwaitMoves(context.Context, []LogID) {}

// Serving returns true.
func (s *SingleNode) Serving() bool { return true }

// AwaitLeaders returns at once, because a partition has its leader from the start.
func (s *SingleNode) AwaitLeaders(context.Context, kafka.TopicID, int32) error { return nil }

// Reassign does nothing, because the only possible target is the current leader.
func (s *SingleNode) Reassign(context.Context, map[LogID]kafka.BrokerID) error { return nil }

// Pinned returns false.
func (s *SingleNode) Pinned(kafka.TopicID, int32) bool { return false }

// Reassignments returns nil.
func (s *SingleNode) Reassignments() []Move { return nil }
