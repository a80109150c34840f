package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// DescribeShareGroupOffsets (key 90, KIP-932, KIP-1226): v0-1, all flexible. An unknown
// group, topic or partition has the start offset -1 and no error. A request for all
// topics omits those that the client may not describe.
func (h *Handlers) describeShareGroupOffsets(c *call, req *message.DescribeShareGroupOffsetsRequest) (*message.DescribeShareGroupOffsetsResponse, error) {
	groups, err := distinct(req.Groups, func(g *message.DescribeShareGroupOffsetsGroup) string { return g.GroupID })
	if err != nil {
		return nil, err
	}
	items := 0
	var names []string
	for _, g := range groups {
		names = append(names, g.GroupID)
		for _, t := range g.Topics {
			items += 1 + len(t.Partitions)
		}
		if err := checkItemCount(items); err != nil {
			return nil, err
		}
	}
	if err := c.reserveForGroups(names, (*group.Coordinator).OffsetBytes); err != nil {
		return nil, err
	}
	resp := &message.DescribeShareGroupOffsetsResponse{Groups: make([]message.DescribeShareGroupOffsetsResponseGroup, len(groups))}
	c.forEach(len(groups), func(i int) {
		topics, err := c.shareOffsets(groups[i])
		resp.Groups[i] = message.DescribeShareGroupOffsetsResponseGroup{
			GroupID: groups[i].GroupID, Topics: topics, ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}
	})
	return resp, nil
}

func (c *call) shareOffsets(g message.DescribeShareGroupOffsetsGroup) (topics []message.DescribeShareGroupOffsetsResponseTopic, err error) {
	if err := c.admitShareGroup(kafka.OpDescribe, g.GroupID); err != nil {
		return nil, err
	}
	var known []share.TopicProgress
	c.awaitCommit(func() { known, err = c.h.Groups.For(g.GroupID).ShareProgress(c.ctx, g.GroupID, c.logOffsets) })
	if err != nil {
		return nil, err
	}
	requested, progress := g.Topics, map[kafka.TopicID][]share.Progress{}
	for _, t := range known {
		progress[t.ID] = t.Partitions
		if g.Topics == nil && c.mayDescribeTopic(t.Name) {
			all := message.DescribeShareGroupOffsetsTopic{TopicName: t.Name}
			for i := range t.Partitions {
				all.Partitions = append(all.Partitions, int32(i))
			}
			requested = append(requested, all)
		}
	}
	for _, t := range requested {
		topics = append(topics, c.shareTopicOffsets(t, progress))
	}
	return topics, nil
}

func (c *call) shareTopicOffsets(
	req message.DescribeShareGroupOffsetsTopic, progress map[kafka.TopicID][]share.Progress,
) message.DescribeShareGroupOffsetsResponseTopic {
	out := message.DescribeShareGroupOffsetsResponseTopic{TopicName: req.TopicName}
	err := c.authorize(kafka.OpDescribe, kafka.TopicResource(req.TopicName))
	if t, ok := c.image.Topic(req.TopicName); ok && err == nil {
		out.TopicID = t.ID
	}
	known := progress[out.TopicID]
	for _, index := range req.Partitions {
		p, leaderEpoch := share.NoProgress, int32(0)
		if index >= 0 && int(index) < len(known) {
			p, leaderEpoch = known[index], c.h.Cluster.Assignment(out.TopicID, index).LeaderEpoch
		}
		out.Partitions = append(out.Partitions, message.DescribeShareGroupOffsetsResponsePartition{
			PartitionIndex: index, StartOffset: p.Start, LeaderEpoch: leaderEpoch, Lag: p.Lag, ErrorCode: c.code(err), ErrorMessage: genericMessage(err)})
	}
	return out
}

// genericMessage is like errorMessage, but omits the details. It suits a topic's error
// that is repeated for each partition.
func genericMessage(err error) *string { return orNull(kafka.CodeOf(err).Text()) }

// logOffsets implements group.PartitionOffsets.
func (c *call) logOffsets(id kafka.TopicID, index int32) (storage.Offsets, bool) {
	p, err := c.h.Partitions.GetByID(id, index)
	if err != nil {
		return storage.Offsets{}, false
	}
	return p.Offsets(), true
}
