package groupapi_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func consumerAssignment(topic string) []byte {
	return (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}).AppendTo(nil)
}

// joinAlone makes p the only member of the group g, and assigns orders to it.
func joinAlone(t *testing.T, p *Peer, protocolType string) *message.SyncGroupRequest {
	joined := p.Send(kafka.KeyJoinGroup, 3, &message.JoinGroupRequest{
		GroupID: "g", SessionTimeoutMs: 60_000, RebalanceTimeoutMs: 60_000, ProtocolType: protocolType,
		Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: ConsumerMetadata("orders")}},
	}).Message.(*message.JoinGroupResponse)
	WantList(t, "leader's metadata", joined.Members[0].Metadata, ConsumerMetadata("orders")...)
	sync := &message.SyncGroupRequest{GroupID: "g", GenerationID: joined.GenerationID, MemberID: joined.MemberID,
		Assignments: []message.SyncGroupAssignment{{MemberID: joined.MemberID, Assignment: consumerAssignment("orders")}}}
	WantList(t, "assignment", p.Send(kafka.KeySyncGroup, 3, sync).Message.(*message.SyncGroupResponse).Assignment, consumerAssignment("orders")...)
	return sync
}

func TestClassicMetadataHasEachReadersNames(t *testing.T) {
	for protocolType, stored := range map[string]string{"consumer": "shop.orders", "connect": "orders"} {
		r := WithNamespaces(t)
		joinAlone(t, r.SessionOf("shop.app"), protocolType)
		for _, c := range []struct{ user, group, topic string }{{"shop", "g", "orders"}, {"admin", "shop.g", stored}} {
			req := &message.DescribeGroupsRequest{Groups: []string{c.group}}
			m := r.SessionOf(c.user).Send(kafka.KeyDescribeGroups, 5, req).Message.(*message.DescribeGroupsResponse).Groups[0].Members[0]
			WantList(t, c.user+" reads the subscription", m.MemberMetadata, ConsumerMetadata(c.topic)...)
			WantList(t, c.user+" reads the assignment", m.MemberAssignment, consumerAssignment(c.topic)...)
		}
	}
}

// The coordinator decides by the same names which offsets may expire and which may be deleted.
func TestCoordinatorSeesTheSubscriptionsOfANamespace(t *testing.T) {
	r := WithNamespaces(t)
	member := r.SessionOf("shop.app")
	sync := joinAlone(t, member, "consumer")
	expectSubscribed := func(when string) {
		t.Helper()
		req := &message.OffsetDeleteRequest{GroupID: "g", Topics: []message.OffsetDeleteTopic{{Name: "orders", Partitions: make([]message.OffsetDeletePartition, 1)}}}
		resp := member.Send(kafka.KeyOffsetDelete, 0, req).Message.(*message.OffsetDeleteResponse)
		WantList(t, when, []kafka.Code{resp.Topics[0].Partitions[0].ErrorCode}, kafka.GroupSubscribedToTopic)
	}
	expectSubscribed("classic group")

	r.Topic("shop.other", 1)
	r.Topic("other", 1)
	heartbeat := &message.ConsumerGroupHeartbeatRequest{GroupID: "g", MemberID: "new", RebalanceTimeoutMs: 60_000,
		SubscribedTopicRegex: new("oth.*|shop.*"), TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}
	joined := member.Send(kafka.KeyConsumerGroupHeartbeat, 1, heartbeat).Message.(*message.ConsumerGroupHeartbeatResponse)
	other, _ := r.Metadata.Image().Topic("shop.other")
	WantList(t, "assignment by pattern", joined.Assignment.TopicPartitions, message.ConsumerGroupHeartbeatTopic{TopicID: other.ID, Partitions: []int32{0}})
	expectSubscribed("converted group")
	sync.Assignments = nil
	WantList(t, "classic member's assignment", member.Send(kafka.KeySyncGroup, 3, sync).Message.(*message.SyncGroupResponse).Assignment,
		append(bytes.TrimSuffix(consumerAssignment("orders"), []byte{255, 255, 255, 255}), 0, 0, 0, 0)...) // with empty user data
}

func TestStreamsGroupInANamespace(t *testing.T) {
	r := WithNamespaces(t)
	join := func(group, source string) string {
		req := &message.StreamsGroupHeartbeatRequest{
			GroupID: group, MemberID: "m", RebalanceTimeoutMs: 60_000, ProcessID: new("p"),
			ActiveTasks: []message.StreamsTasks{}, StandbyTasks: []message.StreamsTasks{}, WarmupTasks: []message.StreamsTasks{},
			Topology: &message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{
				{SubtopologyID: "0", SourceTopics: []string{source}, StateChangelogTopics: []message.StreamsTopicInfo{{Name: "log"}}},
			}},
		}
		resp := r.SessionOf("shop.app").Send(kafka.KeyStreamsGroupHeartbeat, 0, req).Message.(*message.StreamsGroupHeartbeatResponse)
		return fmt.Sprintf("%d %s%v", resp.ErrorCode, Deref(resp.ErrorMessage), resp.Status)
	}
	WantStart(t, "missing source", join("a", "missing"), `0 (null)[{1 source topics do not exist: "missing"}`)
	WantStart(t, "prefixed source", join("b", "shop.orders"), `130 topic name "shop.orders" begins with`)
	WantStart(t, "missing changelog", join("c", "orders"), `0 (null)[{3 internal topics do not exist: "log"; they have now been created}`)
	WantList(t, "topics", TopicNames(r.SessionOf("admin")), "bank.orders", "shop.log", "shop.orders")
}
