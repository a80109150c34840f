package handlerstest

import (
	"context"
	"encoding/binary"
	"strings"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// JoinRequest returns the JoinGroup request of a consumer of the topic "orders".
func JoinRequest(name, id string) *message.JoinGroupRequest {
	return &message.JoinGroupRequest{GroupID: name, MemberID: id, SessionTimeoutMs: 10000, RebalanceTimeoutMs: 60000, ProtocolType: "consumer",
		Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: []byte("\x00\x01\x00\x00\x00\x01\x00\x06orders\xff\xff\xff\xff")}}}
}

// NewMember joins a group, retrying once on MEMBER_ID_REQUIRED.
func (p *Peer) NewMember(version int16, req *message.JoinGroupRequest) *message.JoinGroupResponse {
	p.T.Helper()
	resp := p.Send(kafka.KeyJoinGroup, version, req).Message.(*message.JoinGroupResponse)
	if resp.ErrorCode != kafka.MemberIDRequired {
		return resp
	}
	if version < 4 || resp.GenerationID != -1 || !strings.HasPrefix(resp.MemberID, p.ClientID+"-") {
		p.T.Errorf("v%d: %+v", version, resp)
	}
	req.MemberID = resp.MemberID
	return p.Send(kafka.KeyJoinGroup, version, req).Message.(*message.JoinGroupResponse)
}

// ConsumerHeartbeat sends a heartbeat of member "m" of consumer group "g".
func (p *Peer) ConsumerHeartbeat(epoch int32, names []string, regex *string) (resp message.ConsumerGroupHeartbeatResponse) {
	p.Get(kafka.KeyConsumerGroupHeartbeat, 1, &message.ConsumerGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: epoch, RebalanceTimeoutMs: 1000,
		SubscribedTopicNames: names, SubscribedTopicRegex: regex, TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}, &resp)
	return resp
}

// JoinStreams joins with a topology that reads "t".
func (p *Peer) JoinStreams(changelogs ...message.StreamsTopicInfo) (resp message.StreamsGroupHeartbeatResponse) {
	none := []message.StreamsTasks{}
	p.Get(kafka.KeyStreamsGroupHeartbeat, 1, &message.StreamsGroupHeartbeatRequest{GroupID: "app", MemberID: "m",
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{{SourceTopics: []string{"t"}, StateChangelogTopics: changelogs}}}}, &resp)
	return resp
}

// RunGroups runs the coordinator's timers until stop is called.
func (r *Fixture) RunGroups() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- r.Coordinator.Run(ctx) }()
	return func() {
		cancel()
		<-ended
	}
}

// ConsumerMetadata returns a classic member's subscription to one topic.
func ConsumerMetadata(topic string) []byte {
	b := []byte{0, 1, 0, 0, 0, 1} // version 1, one topic
	b = binary.BigEndian.AppendUint16(b, uint16(len(topic)))
	b = append(b, topic...)
	return append(b, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0) // null user data, no owned partitions
}

// CommitOffset commits offset 1 of partition 0 for group "g", without a request.
func (r *Fixture) CommitOffset(t *metadata.Topic, note string) {
	r.T.Helper()
	committed := group.Committed{Offset: 1, Metadata: note, At: 1000, Expires: -1}
	topics := []group.Topic{{ID: t.ID, Name: t.Name, Partitions: []group.Partition{{Committed: committed}}}}
	if err := r.Groups.For("g").Commit(r.T.Context(), time.Now(), "g", &group.CommitRequest{Generation: -1, Topics: topics}); err != nil {
		r.T.Fatal(err)
	}
}

// CommitOf returns a member's commit for partition 0 of topic "t".
func CommitOf(group, member string, generation int32, offset int64) *message.OffsetCommitRequest {
	return &message.OffsetCommitRequest{GroupID: group, MemberID: member, GenerationIDOrMemberEpoch: generation,
		Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{CommittedOffset: offset}}}}}
}

// CommittedOffset fetches a group's offset for partition 0 of topic "t".
func (p *Peer) CommittedOffset(group string) int64 {
	var resp message.OffsetFetchResponse
	p.Get(kafka.KeyOffsetFetch, 7, &message.OffsetFetchRequest{GroupID: group,
		Topics: []message.OffsetFetchTopic{{Name: "t", PartitionIndexes: []int32{0}}}}, &resp)
	return resp.Topics[0].Partitions[0].CommittedOffset
}

// OffsetCommitOf returns a commit of offset 1 with text as its metadata, by a client that is no
// member.
func OffsetCommitOf(group, topic, text string) *message.OffsetCommitRequest {
	return &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{
		{Name: topic, Partitions: []message.OffsetCommitPartition{{CommittedOffset: 1, CommittedMetadata: &text}}},
	}}
}
