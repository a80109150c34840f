package integration

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

// shareClient is the member "m" of the share group "g", which reads the topic "t".
type shareClient struct {
	*rawClient
	topic kafka.TopicID
	epoch int32
}

// The expected results are those of Apache Kafka 4.4.0.
func TestShareProtocol(t *testing.T) {
	t.Parallel()
	c := &shareClient{rawClient: dial(t, brokertest.Start(t).Plain)}
	c.topic = c.newTopic("t")
	b := record.NewBuilder(record.None)
	for range 10 {
		b.Add(time.Now().UnixMilli(), nil, []byte("v"))
	}
	c.mustProduce("t", b.Batch())
	c.expect("create the group", c.alterOffset("g", "t", 0), "")
	c.checkHeartbeats()
	c.checkSessions()
	c.checkAcknowledgements()
	c.checkOffsets()
}

// shareSummary lists the errors, acquired ranges and start offsets of a response.
func shareSummary(resp any) string {
	var words []string
	switch m := resp.(type) {
	case []byte:
		return ""
	case kafka.Code:
		return strings.TrimPrefix(m.String(), "NONE")
	case message.AcquiredRecords:
		return fmt.Sprintf("%d-%dx%d", m.FirstOffset, m.LastOffset, m.DeliveryCount)
	case message.DescribeShareGroupOffsetsResponsePartition:
		words = []string{fmt.Sprintf("start=%d lag=%d", m.StartOffset, m.Lag)}
	}
	switch v := reflect.Indirect(reflect.ValueOf(resp)); v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			words = append(words, shareSummary(v.Field(i).Interface()))
		}
	case reflect.Slice:
		for i := range v.Len() {
			words = append(words, shareSummary(v.Index(i).Interface()))
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

func (c *shareClient) expect(what string, resp any, want string) {
	c.t.Helper()
	if got := shareSummary(resp); got != want {
		c.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func (c *shareClient) shareHeartbeat(group, member string, epoch int32, topics ...string) any {
	return call[message.ShareGroupHeartbeatResponse](c.rawClient, 1, &message.ShareGroupHeartbeatRequest{
		GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics})
}

func (c *shareClient) topics(acks ...message.AcknowledgementBatch) []message.ShareTopic {
	return []message.ShareTopic{{TopicID: c.topic, Partitions: []message.SharePartition{{AcknowledgementBatches: acks}}}}
}

func (c *shareClient) shareFetch(epoch int32, edit func(*message.ShareFetchRequest)) any {
	req := &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: epoch,
		MaxWaitMs: 5000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500, Topics: c.topics()}
	if edit != nil {
		edit(req)
	}
	c.epoch = epoch + 1
	return call[message.ShareFetchResponse](c.rawClient, 2, req)
}

func (c *shareClient) acknowledge(acks ...message.AcknowledgementBatch) any {
	c.epoch++
	return call[message.ShareAcknowledgeResponse](c.rawClient, 2, &message.ShareAcknowledgeRequest{
		GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: c.epoch - 1, Topics: c.topics(acks...)})
}

func ackRange(first, last int64, types ...int8) message.AcknowledgementBatch {
	return message.AcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

func (c *shareClient) alterOffset(group, topic string, partition int32) any {
	return call[message.AlterShareGroupOffsetsResponse](c.rawClient, 0, &message.AlterShareGroupOffsetsRequest{GroupID: group,
		Topics: []message.AlterShareGroupOffsetsTopic{{TopicName: topic, Partitions: []message.AlterShareGroupOffsetsPartition{{PartitionIndex: partition}}}}})
}

func (c *shareClient) deleteOffsets(group string) any {
	return call[message.DeleteShareGroupOffsetsResponse](c.rawClient, 0, &message.DeleteShareGroupOffsetsRequest{
		GroupID: group, Topics: []message.DeleteShareGroupOffsetsTopic{{TopicName: "t"}}})
}

func (c *shareClient) describeOffset(group, topic string) any {
	return call[message.DescribeShareGroupOffsetsResponse](c.rawClient, 1, &message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{
		{GroupID: group, Topics: []message.DescribeShareGroupOffsetsTopic{{TopicName: topic, Partitions: []int32{0}}}}}})
}

func (c *shareClient) commitOffset(group string) any {
	return call[message.OffsetCommitResponse](c.rawClient, 9, &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1,
		Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{}}}}})
}

func (c *shareClient) checkHeartbeats() {
	c.expect("empty group ID", c.shareHeartbeat("", "m", 0, "t"), "INVALID_REQUEST")
	c.expect("empty member ID", c.shareHeartbeat("g", "", 0, "t"), "INVALID_REQUEST")
	c.expect("long member ID", c.shareHeartbeat("g", strings.Repeat("m", 37), 0, "t"), "INVALID_REQUEST")
	c.expect("no subscription", c.shareHeartbeat("g", "m", 0), "INVALID_REQUEST")
	c.expect("static leave", c.shareHeartbeat("g", "m", -2), "INVALID_REQUEST")
	c.expect("unknown group", c.shareHeartbeat("none", "m", 1), "GROUP_ID_NOT_FOUND")
	c.expect("unknown member", c.shareHeartbeat("g", "m", 1), "UNKNOWN_MEMBER_ID")
	c.expect("join", c.shareHeartbeat("g", "m", 0, "t"), "")
	c.expect("future epoch", c.shareHeartbeat("g", "m", 99), "FENCED_MEMBER_EPOCH")
	c.expect("commit to a share group", c.commitOffset("g"), "GROUP_ID_NOT_FOUND")
	c.expect("commit to a new group", c.commitOffset("classic"), "")
	c.expect("join a classic group", c.shareHeartbeat("classic", "m", 0, "t"), "GROUP_ID_NOT_FOUND")
	c.expect("describe", call[message.ShareGroupDescribeResponse](c.rawClient, 1, &message.ShareGroupDescribeRequest{GroupIDs: []string{"g", "classic", "none"}}),
		"GROUP_ID_NOT_FOUND GROUP_ID_NOT_FOUND")
}

func (c *shareClient) checkSessions() {
	type request = message.ShareFetchRequest
	c.expect("open with ShareAcknowledge", c.acknowledge(), "INVALID_SHARE_SESSION_EPOCH")
	c.expect("no session", c.shareFetch(1, nil), "SHARE_SESSION_NOT_FOUND")
	c.expect("close no session", c.shareFetch(-1, nil), "SHARE_SESSION_NOT_FOUND")
	c.expect("null group", c.shareFetch(0, func(r *request) { r.GroupID = nil }), "INVALID_REQUEST")
	c.expect("null member", c.shareFetch(0, func(r *request) { r.MemberID = nil }), "INVALID_REQUEST")
	c.expect("renew and fetch", c.shareFetch(0, func(r *request) { r.IsRenewAck = true }), "INVALID_REQUEST")
	c.expect("open and acknowledge", c.shareFetch(0, func(r *request) { r.Topics = c.topics(ackRange(0, 0, share.Accept)) }), "INVALID_REQUEST")
	c.expect("unknown topic", c.shareFetch(0, func(r *request) { r.Topics[0].TopicID[0]++ }), "UNKNOWN_TOPIC_ID")
	c.expect("unknown partition", c.shareFetch(0, func(r *request) { r.Topics[0].Partitions[0].PartitionIndex = 7 }), "UNKNOWN_TOPIC_OR_PARTITION")
	c.expect("open", c.shareFetch(0, nil), "0-9x1")
	c.expect("wrong epoch", c.shareFetch(5, nil), "INVALID_SHARE_SESSION_EPOCH")
	c.expect("reopen", c.shareFetch(0, func(r *request) { r.MaxWaitMs = 50 }), "")
	c.expect("close", c.shareFetch(-1, nil), "")
	c.expect("after close", c.shareFetch(0, nil), "0-9x2")
}

func (c *shareClient) checkAcknowledgements() {
	c.expect("reversed", c.acknowledge(ackRange(2, 1, share.Accept)), "INVALID_REQUEST")
	c.expect("overlapping", c.acknowledge(ackRange(0, 2, share.Accept), ackRange(1, 3, share.Accept)), "INVALID_REQUEST")
	c.expect("no type", c.acknowledge(ackRange(0, 0)), "INVALID_REQUEST")
	c.expect("too few types", c.acknowledge(ackRange(0, 2, share.Accept, share.Accept)), "INVALID_REQUEST")
	c.expect("unknown type", c.acknowledge(ackRange(0, 0, 5)), "INVALID_REQUEST")
	c.expect("undeclared renewal", c.acknowledge(ackRange(0, 0, share.Renew)), "INVALID_REQUEST")
	c.expect("beyond the end", c.acknowledge(ackRange(5, 10, share.Accept)), "INVALID_REQUEST")
	c.expect("valid", c.acknowledge(ackRange(0, 1, share.Accept), ackRange(4, 5, share.Reject, share.Release)), "")
	c.expect("below the start", c.acknowledge(ackRange(0, 1, share.Accept)), "")
	c.expect("partly stale", c.acknowledge(ackRange(2, 3, share.Accept), ackRange(4, 4, share.Accept)), "INVALID_RECORD_STATE")
	c.expect("released", c.acknowledge(ackRange(5, 5, share.Accept)), "INVALID_RECORD_STATE")
	c.expect("redelivery", c.shareFetch(c.epoch, nil), "5-5x3")
	c.expect("rest", c.acknowledge(ackRange(2, 3, share.Accept), ackRange(5, 9, share.Accept)), "")
	c.expect("nothing in flight", c.acknowledge(ackRange(9, 9, share.Accept)), "")
}

func (c *shareClient) checkOffsets() {
	c.expect("describe an unknown group", c.describeOffset("none", "t"), "start=-1 lag=-1")
	c.expect("describe an unknown topic", c.describeOffset("g", "none"), "start=-1 lag=-1")
	c.expect("alter with a member", c.alterOffset("g", "t", 0), "NON_EMPTY_GROUP")
	c.expect("delete with a member", c.deleteOffsets("g"), "NON_EMPTY_GROUP")
	c.expect("leave", c.shareHeartbeat("g", "m", -1), "")
	c.expect("alter a classic group", c.alterOffset("classic", "t", 0), "GROUP_ID_NOT_FOUND")
	c.expect("alter an empty group ID", c.alterOffset("", "t", 0), "INVALID_GROUP_ID")
	c.expect("alter an unknown topic", c.alterOffset("g", "none", 0), "UNKNOWN_TOPIC_OR_PARTITION")
	c.expect("alter an unknown partition", c.alterOffset("g", "t", 7), "UNKNOWN_TOPIC_OR_PARTITION")
	c.expect("alter", c.alterOffset("g", "t", 0), "")
	c.expect("describe", c.describeOffset("g", "t"), "start=0 lag=10")
	c.expect("delete an unknown group", c.deleteOffsets("none"), "GROUP_ID_NOT_FOUND")
	c.expect("delete", c.deleteOffsets("g"), "")
	c.expect("delete again", c.deleteOffsets("g"), "UNKNOWN_TOPIC_OR_PARTITION")
	c.expect("describe after the deletion", c.describeOffset("g", "t"), "start=-1 lag=-1")
}

// Released records that the cleaner removes do not hold the start offset (KAFKA-17351).
func TestShareGroupPassesCompactedRecords(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Properties["log.cleaner.backoff.ms"] = "10" })
	c := &shareClient{rawClient: dial(t, b.Plain)}
	c.topic = c.newTopic("t", message.CreateTopicsConfig{Name: "cleanup.policy", Value: new("compact")},
		message.CreateTopicsConfig{Name: "segment.bytes", Value: new("1048576")}, message.CreateTopicsConfig{Name: "min.cleanable.dirty.ratio", Value: new("0")})
	produceSegment := func(key string) {
		c.mustProduce("t", record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte(key), make([]byte, 600_000)).Batch())
	}
	produceSegment("a")
	c.expect("create the group", c.alterOffset("g", "t", 0), "")
	c.expect("fetch", c.shareFetch(0, nil), "0-0x1")
	c.expect("release", c.acknowledge(ackRange(0, 0, share.Release)), "")
	produceSegment("a")
	produceSegment("b")
	eventually(t, "offset 0 is removed", func() bool { return offsetAt(c.rawClient, "t", 0).Offset == 1 })
	c.expect("fetch again", c.shareFetch(c.epoch, nil), "1-1x1")
	c.expect("describe", c.describeOffset("g", "t"), "start=1 lag=2")
}
