package fetch_test

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/handlers"
	"kaasd/internal/handlers/fetch"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/server"
)

func TestOffsetsTopicIsServedByName(t *testing.T) {
	name := offsetstopic.Name
	r := NewFixture(t)
	p := r.Connect(PlainListener)
	if got := p.ListOffset(7, name, partition.Latest, -1); got.ErrorCode != 0 || got.Offset != 0 {
		t.Errorf("end of the empty topic: got %+v, want 0", got)
	}
	r.CommitOffset(r.Topic("orders", 1), "note")

	var all, named message.MetadataResponse
	p.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &all)
	p.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{AllowAutoTopicCreation: true, Topics: []message.MetadataRequestTopic{{Name: &name}}}, &named)
	if got := named.Topics[0]; len(all.Topics) != 1 || !got.IsInternal || len(got.Partitions) != 1 {
		t.Errorf("got %d listed topics and %+v, want 1 and an internal topic", len(all.Topics), got)
	}
	var page message.DescribeTopicPartitionsResponse
	p.Get(kafka.KeyDescribeTopicPartitions, 0, &message.DescribeTopicPartitionsRequest{Topics: []message.DescribeTopicPartitionsTopic{{Name: name}}}, &page)
	if got := page.Topics[0]; !got.IsInternal || len(got.Partitions) != 1 {
		t.Errorf("DescribeTopicPartitions: got %+v, want an internal topic", got)
	}
	var configs message.DescribeConfigsResponse
	p.Get(kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{
		{ResourceType: ConfigTopic, ResourceName: name, ConfigurationKeys: []string{"cleanup.policy"}},
	}}, &configs)
	if got := configs.Results[0].Configs; len(got) != 1 || *got[0].Value != "compact" {
		t.Errorf("got configs %+v, want cleanup.policy=compact", got)
	}

	end := p.ListOffset(7, name, partition.Latest, -1).Offset
	for ts, want := range map[int64]int64{partition.Earliest: end - 1, partition.MaxTimestamp: end - 1, 1000: end - 1, 1001: -1} {
		if got := p.ListOffset(7, name, ts, -1).Offset; got != want {
			t.Errorf("timestamp %d: got offset %d, want %d", ts, got, want)
		}
	}
	for _, tt := range []struct {
		index  int32
		offset int64
		want   kafka.Code
	}{{0, 0, 0}, {0, end, 0}, {0, end + 1, kafka.OffsetOutOfRange}, {1, 0, kafka.UnknownTopicOrPartition}, {-1, 0, kafka.UnknownTopicOrPartition}} {
		if got := p.FetchOne(13, FetchFrom("", named.Topics[0].TopicID, tt.index, tt.offset)).ErrorCode; got != tt.want {
			t.Errorf("fetch %+v: got %v", tt, got)
		}
	}
}

func TestOffsetsTopicIsReadOnly(t *testing.T) {
	name := offsetstopic.Name
	p := NewFixture(t).Connect(PlainListener)
	var deleted message.DeleteTopicsResponse
	p.Get(kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{Name: &name}, {TopicID: group.LogID}}}, &deleted)
	var grown message.CreatePartitionsResponse
	p.Get(kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: name, Count: 2}}}, &grown)
	var altered message.AlterConfigsResponse
	p.Get(kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: ConfigTopic, ResourceName: name}}}, &altered)
	trimmed, _ := p.DeleteRecords(name, -1)
	produced := p.Produce(12, name, kafka.TopicID{}, Batch("a")).ErrorCode
	p.ClientID = adminClient
	for what, got := range map[string]kafka.Code{
		"delete by name": deleted.Responses[0].ErrorCode, "delete by ID": deleted.Responses[1].ErrorCode,
		"add partitions": grown.Results[0].ErrorCode, "delete records": trimmed, "produce": produced,
		"alter configs":    altered.Responses[0].ErrorCode,
		"produce as admin": p.Produce(13, "", group.LogID, Batch("a")).ErrorCode,
	} {
		if got != kafka.InvalidTopic {
			t.Errorf("%s: got %v, want %v", what, got, kafka.InvalidTopic)
		}
	}
}

func TestOffsetsTopicCannotBeCreated(t *testing.T) {
	name := offsetstopic.Name
	r := NewFixture(t)
	p := r.Connect(PlainListener)
	for _, validateOnly := range []bool{true, false} {
		topics := []message.CreateTopicsTopic{NewTopic(name, 50, 1), NewTopic("orders", 1, 1)}
		var resp message.CreateTopicsResponse
		p.Get(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: topics, ValidateOnly: validateOnly}, &resp)
		if resp.Topics[0].ErrorCode != kafka.TopicAlreadyExists || resp.Topics[1].ErrorCode != 0 {
			t.Errorf("validate only %t: got %v and %v, want %v for the first topic only",
				validateOnly, resp.Topics[0].ErrorCode, resp.Topics[1].ErrorCode, kafka.TopicAlreadyExists)
		}
	}
	r.Topics.CreateInitialTopics(t.Context(), []topicapi.InitialTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}})
	autoCreate := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}, AllowAutoTopicCreation: true}
	p.Get(kafka.KeyMetadata, 12, autoCreate, &message.MetadataResponse{})
	if _, stored := r.Metadata.Image().Topic(name); stored {
		t.Error("the topic was stored")
	}
}

func TestStartupWarnsAboutStoredOffsetsTopic(t *testing.T) {
	r := NewFixture(t)
	for want, name := range []string{"orders", offsetstopic.Name} {
		r.Topic(name, 1)
		core, lines := observer.New(zap.WarnLevel)
		handlers.New(r.Options, r.Dependencies, zap.New(core), prometheus.NewRegistry())
		if got := lines.FilterField(zap.String("topic", offsetstopic.Name)).Len(); got != want {
			t.Errorf("after storing %s: got %d warnings, want %d", name, got, want)
		}
	}
}

func TestOffsetsTopicObeysACLsAndQuotas(t *testing.T) {
	r := NewFixture(t)
	r.CommitOffset(r.Topic("orders", 1), strings.Repeat("m", 4000))
	req := FetchFrom(offsetstopic.Name, kafka.TopicID{}, 0, 0)
	r.Authorizer = AllowList{"DESCRIBE TOPIC:__consumer_offsets", "READ TOPIC:orders"}
	if got := r.Connect(PlainListener).FetchOne(12, req).ErrorCode; got != kafka.TopicAuthorizationFailed {
		t.Errorf("without Read: got %v, want %v", got, kafka.TopicAuthorizationFailed)
	}
	r.Authorizer = AllowList{"READ TOPIC:__consumer_offsets"}
	r.Limit(0, 200)
	if got := r.Connect(PlainListener).Send(kafka.KeyFetch, 12, req); got.Muted() == 0 {
		t.Error("a fetch of 4 kB at 200 B/s was not throttled")
	}
}

func TestStoredOffsetsTopicTakesPrecedence(t *testing.T) {
	r := NewFixture(t)
	stored := r.Topic(offsetstopic.Name, 2)
	p := r.Connect(PlainListener)
	p.ClientID = adminClient
	p.Produce(13, "", stored.ID, Batch("a", "b"))
	if got := p.FetchOne(12, FetchFrom(stored.Name, kafka.TopicID{}, 0, 0)); got.HighWatermark != 2 {
		t.Errorf("got %+v, want the 2 stored records", got)
	}
	r.Commit(metadata.TopicDeleted{ID: stored.ID})
	if got := p.FetchOne(13, FetchFrom("", group.LogID, 0, 0)); got.ErrorCode != 0 {
		t.Errorf("after the deletion: got %v, want the derived topic", got.ErrorCode)
	}
}

func TestOffsetOfRecreatedTopicGetsNoTombstone(t *testing.T) {
	r := NewFixture(t)
	p := r.Connect(PlainListener)
	old := r.Topic("orders", 1)
	r.CommitOffset(old, "first")
	r.Commit(metadata.TopicDeleted{ID: old.ID})
	r.CommitOffset(r.Topic("orders", 1), "second")
	end := p.ListOffset(7, offsetstopic.Name, partition.Latest, -1).Offset
	r.Groups.DropTopics(time.Now(), old.ID)
	got := Values(t, p.FetchOne(12, FetchFrom(offsetstopic.Name, kafka.TopicID{}, 0, end)).Records.Bytes)
	if len(got) != 1 || !strings.Contains(got[0], "second") {
		t.Errorf("got %q, want the offset of the new topic", got)
	}
}

// adminClient is the client ID from which internal topics accept records.
const adminClient = "__admin_client"

func TestOffsetsTopicFailsInTimeOnDiskThatWasFast(t *testing.T) {
	WithHungDisk(t, func(t *testing.T, r *Fixture) {
		committer := r.Connect(PlainListener)
		frame := committer.Frame(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 2))
		if _, err := committer.Session.Serve(t.Context(), &server.Request{Frame: frame, Received: time.Now()}); err != nil {
			t.Fatal(err)
		}
		WantDuration(t, fetch.OffsetsPartitionTimeout, func() {
			got := r.Connect(PlainListener).ListOffset(7, offsetstopic.Name, partition.Latest, -1)
			if got.ErrorCode != kafka.NotLeaderOrFollower {
				t.Errorf("got %s, want NOT_LEADER_OR_FOLLOWER", got.ErrorCode)
			}
		})
	})
}
