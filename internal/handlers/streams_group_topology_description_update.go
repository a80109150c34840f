package handlers

import (
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// StreamsGroupTopologyDescriptionUpdate (key 93, KIP-1331): v0, flexible.
//
// Differs from Kafka: the description is stored with the group and needs no plugin.
func (h *Handlers) streamsGroupTopologyDescriptionUpdate(
	c *call, req *message.StreamsGroupTopologyDescriptionUpdateRequest,
) (*message.StreamsGroupTopologyDescriptionUpdateResponse, error) {
	err := c.storeGraph(req)
	return &message.StreamsGroupTopologyDescriptionUpdateResponse{ErrorCode: c.code(err), ErrorMessage: c.limitMessage(err)}, nil
}

func (c *call) storeGraph(req *message.StreamsGroupTopologyDescriptionUpdateRequest) error {
	if err := c.admitStreamsGroup(kafka.OpRead, req.GroupID); err != nil {
		return err
	}
	if req.GroupID == "" || req.MemberID == "" {
		return kafka.Errorf(kafka.InvalidRequest, "the group ID and the member ID must not be empty")
	}
	graph, err := codec.Encode(nil, 0, true, &req.TopologyDescription)
	if err != nil {
		return err
	}
	return c.h.Groups.For(req.GroupID).SetStreamsGraph(c.groupContext(), c.now, req.GroupID, req.MemberID, req.TopologyEpoch, graph)
}
