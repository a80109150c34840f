package handlers

import (
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

var errNoShareOffsets = kafka.Errorf(kafka.UnknownTopicOrPartition, "the group has no offsets for the topic")

// DeleteShareGroupOffsets (key 92, KIP-932): v0, flexible. The group must be empty.
func (h *Handlers) deleteShareGroupOffsets(c *call, req *message.DeleteShareGroupOffsetsRequest) (*message.DeleteShareGroupOffsetsResponse, error) {
	topics, err := distinct(req.Topics, func(t *message.DeleteShareGroupOffsetsTopic) string { return t.TopicName })
	if err != nil {
		return nil, err
	}
	results, err := c.deleteShareOffsets(req.GroupID, topics)
	return &message.DeleteShareGroupOffsetsResponse{ErrorCode: c.code(err), ErrorMessage: c.limitMessage(err), Responses: results}, nil
}

func (c *call) deleteShareOffsets(
	groupID string, topics []message.DeleteShareGroupOffsetsTopic,
) (results []message.DeleteShareGroupOffsetsResponseTopic, err error) {
	if err := c.admitShareGroup(kafka.OpDelete, groupID); err != nil {
		return nil, err
	}
	ids, errs := make([]kafka.TopicID, len(topics)), make([]error, len(topics))
	for i, requested := range topics {
		t, err := c.topic(requested.TopicName, kafka.TopicID{}, false, kafka.OpRead)
		if errs[i] = err; err == nil {
			ids[i] = t.ID
		}
	}
	start := time.Now()
	deleted, err := c.h.Groups.For(groupID).DeleteShareOffsets(c.ctx, c.now, groupID, ids)
	c.addCommitWait(start)
	if err != nil {
		return nil, err
	}
	for i, err := range errs {
		if err == nil && !deleted[ids[i]] {
			err = errNoShareOffsets
		}
		results = append(results, message.DeleteShareGroupOffsetsResponseTopic{
			TopicName: topics[i].TopicName, TopicID: ids[i], ErrorCode: c.code(err), ErrorMessage: c.limitMessage(err)})
	}
	return results, nil
}
