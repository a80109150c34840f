package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// AlterPartitionReassignments (key 45, KIP-455): v0-1, always flexible. With one broker,
// the only valid target is the current assignment, so nothing ever moves.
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
	for i, requested := range topics {
		out := &resp.Responses[i]
		out.Name, out.Partitions = requested.Name, []message.AlterPartitionReassignmentsResponsePartition{}
		for _, p := range requested.Partitions {
			err := denied
			if err == nil {
				err = c.reassign(requested.Name, p)
			}
			out.Partitions = append(out.Partitions, message.AlterPartitionReassignmentsResponsePartition{
				PartitionIndex: p.PartitionIndex, ErrorCode: c.code(err), ErrorMessage: errorMessage(err),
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

func (c *call) reassign(topic string, p message.AlterPartitionReassignmentsPartition) error {
	t, ok := c.image.Topic(topic)
	if !ok {
		return errUnknownTopic
	}
	if err := partition.CheckIndex(t, p.PartitionIndex); err != nil {
		return err
	}
	if p.Replicas == nil {
		return kafka.Errorf(kafka.NoReassignmentInProgress, "no reassignment is in progress for this partition")
	}
	return c.h.checkReplicas(p.Replicas)
}
