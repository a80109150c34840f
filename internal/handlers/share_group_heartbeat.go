package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

// ShareGroupHeartbeat (key 76, KIP-932): v1, flexible.
//
// Differs from Kafka: the first response can carry partitions, because there is no
// separate share coordinator to wait for.
func (h *Handlers) shareGroupHeartbeat(c *call, req *message.ShareGroupHeartbeatRequest) (*message.ShareGroupHeartbeatResponse, error) {
	result, err := c.shareHeartbeat(req)
	if err != nil {
		return &message.ShareGroupHeartbeatResponse{ErrorCode: c.code(err), ErrorMessage: c.limitMessage(err)}, nil
	}
	c.trackMember(req.GroupID, req.MemberID)
	resp := &message.ShareGroupHeartbeatResponse{MemberID: &req.MemberID, MemberEpoch: result.Epoch, HeartbeatIntervalMs: int32(result.Interval.Milliseconds())}
	if result.Assignment != nil {
		resp.Assignment = new(message.ShareGroupHeartbeatAssignment)
		for r, partitions := range result.Assignment.ByResource() {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions, message.ShareGroupHeartbeatTopic{TopicID: r.Topic, Partitions: partitions})
		}
	}
	return resp, nil
}

func (c *call) shareHeartbeat(req *message.ShareGroupHeartbeatRequest) (result epoch.Result, err error) {
	if err := c.admitShareGroup(kafka.OpRead, req.GroupID); err != nil {
		return result, err
	}
	if err := c.reauthorizeSubscription(req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames != nil); err != nil {
		return result, err
	}
	if err := c.authorizeDescribeAll(req.SubscribedTopicNames); err != nil {
		return result, err
	}
	defer c.holdSender(req.GroupID, req.MemberID).end()
	return c.h.Groups.For(req.GroupID).ShareHeartbeat(c.groupContext(), c.now, req.GroupID, &share.Heartbeat{MemberID: req.MemberID, Epoch: req.MemberEpoch,
		ClientID: c.header.ClientID, Host: c.clientHost(), Client: c.owner(), Rack: req.RackID, Topics: req.SubscribedTopicNames})
}
