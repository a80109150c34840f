package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// ListPartitionReassignments (key 46, KIP-455): v0, always flexible. With one broker,
// the list is always empty.
func (h *Handlers) listPartitionReassignments(c *call, _ *message.ListPartitionReassignmentsRequest) (*message.ListPartitionReassignmentsResponse, error) {
	err := c.authorize(kafka.OpDescribe, kafka.Cluster)
	return &message.ListPartitionReassignmentsResponse{ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}, nil
}
