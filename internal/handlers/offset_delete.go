package handlers

import (
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// OffsetDelete (key 47, KIP-496): v0, never flexible. The offsets of a topic cannot be
// deleted while the group subscribes to it.
func (h *Handlers) offsetDelete(c *call, req *message.OffsetDeleteRequest) (*message.OffsetDeleteResponse, error) {
	req.Topics = slices.DeleteFunc(req.Topics, func(t message.OffsetDeleteTopic) bool { return len(t.Partitions) == 0 })
	if err := c.authorize(kafka.OpDelete, kafka.GroupResource(req.GroupID)); err != nil {
		return &message.OffsetDeleteResponse{ErrorCode: c.code(err)}, nil
	}
	requested, err := offsetDeleteTopics.distinct(req.Topics)
	if err != nil {
		return nil, err
	}
	resp := &message.OffsetDeleteResponse{Topics: make([]message.OffsetDeleteResponseTopic, len(requested))}
	var topics []group.Topic
	var indexes []int // index in the response of each element of topics
	for i := range requested {
		var t group.Topic
		resp.Topics[i], t = c.offsetsToDelete(&requested[i])
		if len(t.Partitions) > 0 {
			topics, indexes = append(topics, t), append(indexes, i)
		}
	}
	start := time.Now()
	results, err := h.Groups.For(req.GroupID).DeleteOffsets(c.ctx, c.now, req.GroupID, topics)
	c.addCommitWait(start)
	if err != nil {
		return &message.OffsetDeleteResponse{ErrorCode: c.code(err)}, nil
	}
	for i, err := range results {
		failOffsetDelete(&resp.Topics[indexes[i]], c.code(err))
	}
	return resp, nil
}

var offsetDeleteTopics = topicList[message.OffsetDeleteTopic, message.OffsetDeletePartition, string]{
	name:       func(t *message.OffsetDeleteTopic) string { return t.Name },
	partitions: func(t *message.OffsetDeleteTopic) *[]message.OffsetDeletePartition { return &t.Partitions },
	index:      func(p message.OffsetDeletePartition) int32 { return p.PartitionIndex },
}

// offsetsToDelete returns a topic's response entry, with the errors of invalid
// partitions, and its valid partitions.
func (c *call) offsetsToDelete(requested *message.OffsetDeleteTopic) (message.OffsetDeleteResponseTopic, group.Topic) {
	out := message.OffsetDeleteResponseTopic{Name: requested.Name, Partitions: make([]message.OffsetDeleteResponsePartition, len(requested.Partitions))}
	t, rejected := c.topic(requested.Name, kafka.TopicID{}, false, kafka.OpRead)
	topic := group.Topic{Name: requested.Name}
	for i, p := range requested.Partitions {
		err := rejected
		if err == nil {
			err = partition.CheckIndex(t, p.PartitionIndex)
		}
		if err == nil {
			topic.ID = t.ID
			topic.Partitions = append(topic.Partitions, group.Partition{Partition: p.PartitionIndex})
		}
		out.Partitions[i] = message.OffsetDeleteResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: c.code(err)}
	}
	return out, topic
}

// failOffsetDelete sets code on every partition that has no error yet.
func failOffsetDelete(out *message.OffsetDeleteResponseTopic, code kafka.Code) {
	for i := range out.Partitions {
		if p := &out.Partitions[i]; p.ErrorCode == kafka.NoError {
			p.ErrorCode = code
		}
	}
}
