package handlers

import (
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

// AlterShareGroupOffsets (key 91, KIP-932): v0, flexible. The group must be empty, and
// is created if it does not exist.
func (h *Handlers) alterShareGroupOffsets(c *call, req *message.AlterShareGroupOffsetsRequest) (*message.AlterShareGroupOffsetsResponse, error) {
	topics, err := alteredShareTopics.distinct(req.Topics)
	if err != nil {
		return nil, err
	}
	results, err := c.alterShareOffsets(req.GroupID, topics)
	return &message.AlterShareGroupOffsetsResponse{ErrorCode: c.code(err), ErrorMessage: c.limitMessage(err), Responses: results}, nil
}

var alteredShareTopics = topicList[message.AlterShareGroupOffsetsTopic, message.AlterShareGroupOffsetsPartition, string]{
	name: func(t *message.AlterShareGroupOffsetsTopic) string { return t.TopicName },
	partitions: func(t *message.AlterShareGroupOffsetsTopic) *[]message.AlterShareGroupOffsetsPartition {
		return &t.Partitions
	},
	index: func(p message.AlterShareGroupOffsetsPartition) int32 { return p.PartitionIndex },
}

func (c *call) alterShareOffsets(
	groupID string, topics []message.AlterShareGroupOffsetsTopic,
) (results []message.AlterShareGroupOffsetsResponseTopic, err error) {
	if err := c.admitShareGroup(kafka.OpRead, groupID); err != nil {
		return nil, err
	}
	starts := map[share.Key]int64{}
	for _, t := range topics {
		results = append(results, c.collectStartOffsets(t, starts))
	}
	defer c.addCommitWait(time.Now())
	if err := c.h.Groups.For(groupID).AlterShareOffsets(c.ctx, c.now, groupID, starts, c.owner()); err != nil {
		return nil, err
	}
	return results, nil
}

// collectStartOffsets adds the valid offsets of a topic to starts.
func (c *call) collectStartOffsets(req message.AlterShareGroupOffsetsTopic, starts map[share.Key]int64) message.AlterShareGroupOffsetsResponseTopic {
	out := message.AlterShareGroupOffsetsResponseTopic{TopicName: req.TopicName}
	t, topicErr := c.topic(req.TopicName, kafka.TopicID{}, false, kafka.OpRead)
	if topicErr == nil && isDerived(t) {
		topicErr = errReadOnlyTopic
	}
	if topicErr == nil {
		out.TopicID = t.ID
	}
	for _, p := range req.Partitions {
		err, text := topicErr, genericMessage(topicErr)
		if err == nil {
			err = checkStartOffset(t, p)
			text = c.limitMessage(err)
		}
		if err == nil {
			starts[share.Key{Topic: t.ID, Partition: p.PartitionIndex}] = p.StartOffset
		}
		out.Partitions = append(out.Partitions, message.AlterShareGroupOffsetsResponsePartition{
			PartitionIndex: p.PartitionIndex, ErrorCode: c.code(err), ErrorMessage: text})
	}
	return out
}

func checkStartOffset(t *metadata.Topic, p message.AlterShareGroupOffsetsPartition) error {
	if p.StartOffset < share.NoOffset {
		return kafka.Errorf(kafka.InvalidRequest, "start offset %d is less than -1", p.StartOffset)
	}
	return partition.CheckIndex(t, p.PartitionIndex)
}
