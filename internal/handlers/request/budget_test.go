package request_test

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/server"
	"kaasd/test/soak"
)

// The decode budget fits the largest legitimate requests: all possible partitions, or
// changes to 10,000 resources.
func TestLargeRequestsAreDecoded(t *testing.T) {
	soak.NeverRaced(t)
	const topics, each = partition.MaxPartitions / 10, 10
	name := func(i int) string { return fmt.Sprintf("a-topic-with-name-%d", i) }
	numbers := Many(each, func(i int) int32 { return int32(i) })
	retention := "retention.ms"
	for _, c := range []struct {
		key     kafka.APIKey
		version int16
		req     codec.Message
	}{
		{kafka.KeyFetch, 17, &message.FetchRequest{Topics: Many(topics, func(int) message.FetchTopic {
			return message.FetchTopic{Partitions: Many(each, func(int) message.FetchPartition { return message.FetchPartition{} })}
		})}},
		{kafka.KeyListOffsets, 10, &message.ListOffsetsRequest{Topics: Many(topics, func(i int) message.ListOffsetsTopic {
			return message.ListOffsetsTopic{Name: name(i), Partitions: make([]message.ListOffsetsPartition, each)}
		})}},
		{kafka.KeyMetadata, 12, &message.MetadataRequest{Topics: Many(partition.MaxPartitions, func(i int) message.MetadataRequestTopic { return message.MetadataRequestTopic{Name: new(name(i))} })}},
		{kafka.KeyOffsetCommit, 9, &message.OffsetCommitRequest{Topics: Many(topics, func(i int) message.OffsetCommitTopic {
			return message.OffsetCommitTopic{Name: name(i), Partitions: Many(each, func(int) message.OffsetCommitPartition {
				return message.OffsetCommitPartition{CommittedMetadata: new(string)}
			})}
		})}},
		{kafka.KeyOffsetFetch, 9, &message.OffsetFetchRequest{Groups: []message.OffsetFetchGroup{{Topics: Many(topics, func(i int) message.OffsetFetchTopic {
			return message.OffsetFetchTopic{Name: name(i), PartitionIndexes: numbers}
		})}}}},
		{kafka.KeyOffsetFetch, 9, &message.OffsetFetchRequest{Groups: []message.OffsetFetchGroup{{Topics: Many(partition.MaxPartitions, func(i int) message.OffsetFetchTopic {
			return message.OffsetFetchTopic{Name: name(i), PartitionIndexes: numbers[:1]}
		})}}}},
		{kafka.KeyDescribeGroups, 5, &message.DescribeGroupsRequest{Groups: Many(10_000, name)}},
		{kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: Many(10_000, func(i int) message.CreateTopicsTopic {
			return NewTopic(name(i), 1, 1, "retention.ms=1", "segment.ms=2", "retention.bytes=3")
		})}},
		{kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: Many(10_000, func(i int) message.DescribeConfigsResource {
			return message.DescribeConfigsResource{ResourceType: ConfigTopic, ResourceName: name(i), ConfigurationKeys: []string{retention, "segment.ms"}}
		})}},
		{kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: Many(10_000, func(i int) message.IncrementalAlterConfigsResource {
			return ConfigOps(ConfigTopic, name(i), "retention.ms=1", "segment.ms=2", "-retention.bytes")
		})}},
		{kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: Many(10_000, func(i int) message.AlterClientQuotasEntry {
			return Entry("user="+name(i)+" client-id="+name(i), kafka.ProducerByteRate, 1.0, kafka.ConsumerByteRate, 2.0, "-"+kafka.RequestPercentage)
		})}},
	} {
		p := NewFixture(t).Connect(PlainListener)
		frame := p.Frame(c.key, c.version, c.req)
		api, _ := message.Lookup(c.key)
		header, body, err := codec.ParseHeader(frame, api.IsFlexible(c.version))
		if err != nil {
			t.Fatal(err)
		}
		requested := p.Session.(*request.Session).NewCall(p.Ctx, header, &server.Request{Frame: frame, Received: time.Now()}, nil)
		if err := codec.Decode(body, c.version, api.IsFlexible(c.version), api.NewRequest(), requested.DecodeBudget()); err != nil || len(frame) > request.MaxFrame {
			t.Errorf("%s in %d bytes: %v", c.key, len(frame), err)
		}
	}
}
