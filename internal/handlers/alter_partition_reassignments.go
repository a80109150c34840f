package handlers

import (
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// AlterPartitionReassignments (key 45, KIP-455): v0-1, always flexible. A partition
// moves to the first broker of its new replica list, and no data is copied.
//
// Differs from Kafka: the other replicas have no effect.
func (h *Handlers) alterPartitionReassignments(c *call, req *message.AlterPartitionReassignmentsRequest) (*message.AlterPartitionReassignmentsResponse, error) {
	topics, err := reassignmentTopics.distinct(req.Topics)
	if err != nil {
		return nil, err
	}
	denied := c.authorize(kafka.OpAlter, kafka.Cluster)
	resp := &message.AlterPartitionReassignmentsResponse{
		AllowReplicationFactorChange: req.AllowReplicationFactorChange, ErrorCode: c.code(denied), ErrorMessage: errorMessage(denied),
		Responses: make([]message.AlterPartitionReassignmentsResponseTopic, len(topics)),
	}
	moves := c.moves()
	for i, requested := range topics {
		out := &resp.Responses[i]
		out.Name, out.Partitions = requested.Name, []message.AlterPartitionReassignmentsResponsePartition{}
		errs := make([]error, len(requested.Partitions))
		if denied == nil {
			errs = c.reassign(requested, moves)
		}
		for j, err := range failRemaining(errs, denied) {
			out.Partitions = append(out.Partitions, message.AlterPartitionReassignmentsResponsePartition{
				PartitionIndex: requested.Partitions[j].PartitionIndex, ErrorCode: c.code(err), ErrorMessage: errorMessage(err),
			})
		}
	}
	return resp, nil
}

var reassignmentTopics = topicList[message.AlterPartitionReassignmentsTopic, message.AlterPartitionReassignmentsPartition, string]{
	name: func(t *message.AlterPartitionReassignmentsTopic) string { return t.Name },
	partitions: func(t *message.AlterPartitionReassignmentsTopic) *[]message.AlterPartitionReassignmentsPartition {
		return &t.Partitions
	},
	index: func(p message.AlterPartitionReassignmentsPartition) int32 { return p.PartitionIndex },
}

// reassign starts or cancels the moves of one topic, and returns an error or nil for each.
func (c *call) reassign(requested message.AlterPartitionReassignmentsTopic, moves partitionMoves) []error {
	errs, targets := make([]error, len(requested.Partitions)), placement{}
	for i, p := range requested.Partitions {
		move, moving := moves[kafka.TopicPartition{Topic: requested.Name, Partition: p.PartitionIndex}]
		switch t, err := c.knownPartition(requested.Name, p.PartitionIndex); {
		case err != nil:
			errs[i] = err
		case p.Replicas != nil:
			if errs[i] = c.h.checkReplicas(p.Replicas); errs[i] == nil {
				targets.add(t, p.PartitionIndex, p.Replicas)
			}
		case moving:
			targets[move.Log] = cluster.NoBroker
		default:
			errs[i] = kafka.Errorf(kafka.NoReassignmentInProgress, "no reassignment is in progress for this partition")
		}
	}
	return failRemaining(errs, c.place(targets))
}
