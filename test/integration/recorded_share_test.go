package integration

import (
	"kaasd/internal/codec/message"
)

// recordedShareGroup is the only share group in the recordings.
const recordedShareGroup = "t440-share"

// prepareShareGroup creates the group, member and session that a share request needs.
func (s *replayFixture) prepareShareGroup() {
	switch m := s.req.(type) {
	case *message.ShareGroupHeartbeatRequest:
		if m.MemberEpoch > 0 {
			join := &message.ShareGroupHeartbeatRequest{GroupID: m.GroupID, MemberID: m.MemberID, SubscribedTopicNames: []string{"t"}}
			m.MemberEpoch, s.modified = call[message.ShareGroupHeartbeatResponse](s.admin, 1, join).MemberEpoch, true
		}
	case *message.ShareGroupDescribeRequest, *message.DescribeShareGroupOffsetsRequest, *message.DeleteShareGroupOffsetsRequest:
		s.createShareGroup()
	case *message.ShareFetchRequest:
		// The response omits the partitions that had no records.
		call[message.CreatePartitionsResponse](s.admin, 3, &message.CreatePartitionsRequest{
			Topics: []message.CreatePartitionsTopic{{Name: s.topics[0].name, Count: int32(len(m.Topics[0].Partitions))}}})
		s.createShareGroup()
	case *message.ShareAcknowledgeRequest:
		s.createShareGroup()
		call[message.ShareFetchResponse](s.admin, 2, &message.ShareFetchRequest{GroupID: m.GroupID, MemberID: m.MemberID, MaxRecords: 10,
			Topics: []message.ShareTopic{{TopicID: m.Topics[0].TopicID, Partitions: []message.SharePartition{{}}}}})
	}
}

// createShareGroup creates an empty group with ten records to read in each topic.
func (s *replayFixture) createShareGroup() {
	req := &message.AlterShareGroupOffsetsRequest{GroupID: recordedShareGroup}
	for _, t := range s.topics {
		s.fill(t.name, 0, 10, 0)
		req.Topics = append(req.Topics, message.AlterShareGroupOffsetsTopic{TopicName: t.name, Partitions: []message.AlterShareGroupOffsetsPartition{{}}})
	}
	if code := call[message.AlterShareGroupOffsetsResponse](s.admin, 0, req).ErrorCode; code != 0 {
		s.t.Fatalf("create the share group: %s", code)
	}
}
