package handlers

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
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

func (r *fixture) commitOffset(t *metadata.Topic, note string) {
	r.t.Helper()
	committed := group.Committed{Offset: 1, Metadata: note, At: 1000, Expires: -1}
	topics := []group.Topic{{ID: t.ID, Name: t.Name, Partitions: []group.Partition{{Committed: committed}}}}
	if err := r.Groups.For("g").Commit(r.t.Context(), time.Now(), "g", &group.CommitRequest{Generation: -1, Topics: topics}); err != nil {
		r.t.Fatal(err)
	}
}

func TestOffsetsTopicIsServedByName(t *testing.T) {
	name := offsetstopic.Name
	r := newFixture(t)
	p := r.connect(plainListener)
	if got := p.listOffset(7, name, partition.Latest, -1); got.ErrorCode != 0 || got.Offset != 0 {
		t.Errorf("end of the empty topic: got %+v, want 0", got)
	}
	r.commitOffset(r.topic("orders", 1), "note")

	var all, named message.MetadataResponse
	p.get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &all)
	p.get(kafka.KeyMetadata, 12, &message.MetadataRequest{AllowAutoTopicCreation: true, Topics: []message.MetadataRequestTopic{{Name: &name}}}, &named)
	if got := named.Topics[0]; len(all.Topics) != 1 || !got.IsInternal || len(got.Partitions) != 1 {
		t.Errorf("got %d listed topics and %+v, want 1 and an internal topic", len(all.Topics), got)
	}
	var page message.DescribeTopicPartitionsResponse
	p.get(kafka.KeyDescribeTopicPartitions, 0, &message.DescribeTopicPartitionsRequest{Topics: []message.DescribeTopicPartitionsTopic{{Name: name}}}, &page)
	if got := page.Topics[0]; !got.IsInternal || len(got.Partitions) != 1 {
		t.Errorf("DescribeTopicPartitions: got %+v, want an internal topic", got)
	}
	var configs message.DescribeConfigsResponse
	p.get(kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{
		{ResourceType: configTopic, ResourceName: name, ConfigurationKeys: []string{"cleanup.policy"}},
	}}, &configs)
	if got := configs.Results[0].Configs; len(got) != 1 || *got[0].Value != "compact" {
		t.Errorf("got configs %+v, want cleanup.policy=compact", got)
	}

	end := p.listOffset(7, name, partition.Latest, -1).Offset
	for ts, want := range map[int64]int64{partition.Earliest: end - 1, partition.MaxTimestamp: end - 1, 1000: end - 1, 1001: -1} {
		if got := p.listOffset(7, name, ts, -1).Offset; got != want {
			t.Errorf("timestamp %d: got offset %d, want %d", ts, got, want)
		}
	}
	for _, tt := range []struct {
		index  int32
		offset int64
		want   kafka.Code
	}{{0, 0, 0}, {0, end, 0}, {0, end + 1, kafka.OffsetOutOfRange}, {1, 0, kafka.UnknownTopicOrPartition}, {-1, 0, kafka.UnknownTopicOrPartition}} {
		if got := p.fetchOne(13, fetchFrom("", named.Topics[0].TopicID, tt.index, tt.offset)).ErrorCode; got != tt.want {
			t.Errorf("fetch %+v: got %v", tt, got)
		}
	}
}

func TestOffsetsTopicIsReadOnly(t *testing.T) {
	name := offsetstopic.Name
	p := newFixture(t).connect(plainListener)
	var deleted message.DeleteTopicsResponse
	p.get(kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{{Name: &name}, {TopicID: group.LogID}}}, &deleted)
	var grown message.CreatePartitionsResponse
	p.get(kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: name, Count: 2}}}, &grown)
	var altered message.AlterConfigsResponse
	p.get(kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{{ResourceType: configTopic, ResourceName: name}}}, &altered)
	trimmed, _ := p.deleteRecords(name, -1)
	produced := p.produce(12, name, kafka.TopicID{}, batch("a")).ErrorCode
	p.clientID = adminClient
	for what, got := range map[string]kafka.Code{
		"delete by name": deleted.Responses[0].ErrorCode, "delete by ID": deleted.Responses[1].ErrorCode,
		"add partitions": grown.Results[0].ErrorCode, "delete records": trimmed, "produce": produced,
		"alter configs":    altered.Responses[0].ErrorCode,
		"produce as admin": p.produce(13, "", group.LogID, batch("a")).ErrorCode,
	} {
		if got != kafka.InvalidTopic {
			t.Errorf("%s: got %v, want %v", what, got, kafka.InvalidTopic)
		}
	}
}

func TestOffsetsTopicCannotBeCreated(t *testing.T) {
	name := offsetstopic.Name
	r := newFixture(t)
	p := r.connect(plainListener)
	for _, validateOnly := range []bool{true, false} {
		topics := []message.CreateTopicsTopic{newTopic(name, 50, 1), newTopic("orders", 1, 1)}
		var resp message.CreateTopicsResponse
		p.get(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: topics, ValidateOnly: validateOnly}, &resp)
		if resp.Topics[0].ErrorCode != kafka.TopicAlreadyExists || resp.Topics[1].ErrorCode != 0 {
			t.Errorf("validate only %t: got %v and %v, want %v for the first topic only",
				validateOnly, resp.Topics[0].ErrorCode, resp.Topics[1].ErrorCode, kafka.TopicAlreadyExists)
		}
	}
	r.Topics.CreateInitialTopics(t.Context(), []topicapi.InitialTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}})
	autoCreate := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}, AllowAutoTopicCreation: true}
	p.get(kafka.KeyMetadata, 12, autoCreate, &message.MetadataResponse{})
	if _, stored := r.Metadata.Image().Topic(name); stored {
		t.Error("the topic was stored")
	}
}

func TestStartupWarnsAboutStoredOffsetsTopic(t *testing.T) {
	r := newFixture(t)
	for want, name := range []string{"orders", offsetstopic.Name} {
		r.topic(name, 1)
		core, lines := observer.New(zap.WarnLevel)
		New(r.Options, r.Dependencies, zap.New(core), prometheus.NewRegistry())
		if got := lines.FilterField(zap.String("topic", offsetstopic.Name)).Len(); got != want {
			t.Errorf("after storing %s: got %d warnings, want %d", name, got, want)
		}
	}
}

func TestOffsetsTopicObeysACLsAndQuotas(t *testing.T) {
	r := newFixture(t)
	r.commitOffset(r.topic("orders", 1), strings.Repeat("m", 4000))
	req := fetchFrom(offsetstopic.Name, kafka.TopicID{}, 0, 0)
	r.Authorizer = allowList{"DESCRIBE TOPIC:__consumer_offsets", "READ TOPIC:orders"}
	if got := r.connect(plainListener).fetchOne(12, req).ErrorCode; got != kafka.TopicAuthorizationFailed {
		t.Errorf("without Read: got %v, want %v", got, kafka.TopicAuthorizationFailed)
	}
	r.Authorizer = allowList{"READ TOPIC:__consumer_offsets"}
	r.limit(0, 200)
	if got := r.connect(plainListener).send(kafka.KeyFetch, 12, req); got.muted() == 0 {
		t.Error("a fetch of 4 kB at 200 B/s was not throttled")
	}
}

func TestStoredOffsetsTopicTakesPrecedence(t *testing.T) {
	r := newFixture(t)
	stored := r.topic(offsetstopic.Name, 2)
	p := r.connect(plainListener)
	p.clientID = adminClient
	p.produce(13, "", stored.ID, batch("a", "b"))
	if got := p.fetchOne(12, fetchFrom(stored.Name, kafka.TopicID{}, 0, 0)); got.HighWatermark != 2 {
		t.Errorf("got %+v, want the 2 stored records", got)
	}
	r.commit(metadata.TopicDeleted{ID: stored.ID})
	if got := p.fetchOne(13, fetchFrom("", group.LogID, 0, 0)); got.ErrorCode != 0 {
		t.Errorf("after the deletion: got %v, want the derived topic", got.ErrorCode)
	}
}

func TestOffsetOfRecreatedTopicGetsNoTombstone(t *testing.T) {
	r := newFixture(t)
	p := r.connect(plainListener)
	old := r.topic("orders", 1)
	r.commitOffset(old, "first")
	r.commit(metadata.TopicDeleted{ID: old.ID})
	r.commitOffset(r.topic("orders", 1), "second")
	end := p.listOffset(7, offsetstopic.Name, partition.Latest, -1).Offset
	r.Groups.DropTopics(time.Now(), old.ID)
	got := values(t, p.fetchOne(12, fetchFrom(offsetstopic.Name, kafka.TopicID{}, 0, end)).Records.Bytes)
	if len(got) != 1 || !strings.Contains(got[0], "second") {
		t.Errorf("got %q, want the offset of the new topic", got)
	}
}

// adminClient is the client ID from which internal topics accept records.
const adminClient = "__admin_client"
