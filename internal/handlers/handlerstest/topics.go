package handlerstest

import (
	"fmt"
	"strings"
	"time"
	"uuid"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Create creates one topic per partition count and returns the error codes and the
// throttle, such as "0 89, 4000 ms".
func (p *Peer) Create(version int16, partitions ...int32) string {
	p.T.Helper()
	req := &message.CreateTopicsRequest{}
	for _, n := range partitions {
		req.Topics = append(req.Topics, NewTopic(fmt.Sprintf("t%d-%d", p.next, len(req.Topics)), n, 1))
	}
	return p.Mutation(kafka.KeyCreateTopics, version, req)
}

// Mutation sends a request that creates or deletes partitions, and formats the result
// like create.
func (p *Peer) Mutation(key kafka.APIKey, version int16, req codec.Message) string {
	p.T.Helper()
	r := p.Send(key, version, req)
	var codes []string
	collect := func(code kafka.Code, text *string) {
		codes = append(codes, fmt.Sprint(int16(code)))
		if code == kafka.ThrottlingQuotaExceeded && text != nil {
			p.T.Errorf("THROTTLING_QUOTA_EXCEEDED has the message %q, want none", *text)
		}
	}
	var ms int32
	switch resp := r.Message.(type) {
	case *message.CreateTopicsResponse:
		ms = resp.ThrottleTimeMs
		for _, t := range resp.Topics {
			collect(t.ErrorCode, t.ErrorMessage)
		}
	case *message.DeleteTopicsResponse:
		ms = resp.ThrottleTimeMs
		for _, t := range resp.Responses {
			collect(t.ErrorCode, t.ErrorMessage)
		}
	case *message.CreatePartitionsResponse:
		ms = resp.ThrottleTimeMs
		for _, t := range resp.Results {
			collect(t.ErrorCode, t.ErrorMessage)
		}
	}
	if muted := time.Duration(ms) * time.Millisecond; !About(r.Muted(), muted) {
		p.T.Errorf("throttle_time_ms is %d, but the mute lasts %v", ms, r.Muted())
	}
	return fmt.Sprintf("%s, %d ms", strings.Join(codes, " "), ms)
}

// PageOf requests one page of DescribeTopicPartitions.
func PageOf(p *Peer, limit int32, cursor *message.DescribeTopicPartitionsCursor, topics ...string) *message.DescribeTopicPartitionsResponse {
	req := &message.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit, Cursor: cursor}
	for _, name := range topics {
		req.Topics = append(req.Topics, message.DescribeTopicPartitionsTopic{Name: name})
	}
	resp := new(message.DescribeTopicPartitionsResponse)
	p.Get(kafka.KeyDescribeTopicPartitions, 0, req, resp)
	return resp
}

// NewTopicID returns a random ID.
func NewTopicID() kafka.TopicID { return kafka.TopicID(uuid.New()) }

// Named builds the topic list of a Metadata request.
func Named(names ...string) []message.MetadataRequestTopic {
	topics := []message.MetadataRequestTopic{}
	for _, name := range names {
		topics = append(topics, message.MetadataRequestTopic{Name: &name})
	}
	return topics
}

// TopicNames returns the topics that Metadata lists for a client.
func TopicNames(p *Peer) (names []string) {
	for _, topic := range p.Send(kafka.KeyMetadata, 12, &message.MetadataRequest{}).Message.(*message.MetadataResponse).Topics {
		names = append(names, *topic.Name)
	}
	return names
}

// DeletionOf deletes a topic, and returns the error code and message.
func DeletionOf(c *Peer, topic message.DeleteTopicsTopic) string {
	var resp message.DeleteTopicsResponse
	c.Get(kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{topic}}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, Deref(resp.Responses[0].ErrorMessage))
}

// DeletionByName is DeletionOf for a topic's name.
func DeletionByName(c *Peer, topic string) string {
	return DeletionOf(c, message.DeleteTopicsTopic{Name: &topic})
}

// NewTopic builds a CreateTopics entry. Each config is "name=value", or "name" for a
// null value.
func NewTopic(name string, partitions int32, factor int16, configs ...string) message.CreateTopicsTopic {
	t := message.CreateTopicsTopic{Name: name, NumPartitions: partitions, ReplicationFactor: factor}
	for _, c := range configs {
		key, value, set := strings.Cut(c, "=")
		config := message.CreateTopicsConfig{Name: key}
		if set {
			config.Value = &value
		}
		t.Configs = append(t.Configs, config)
	}
	return t
}

// ByName returns the entries of a DeleteTopics request.
func ByName(names ...string) []message.DeleteTopicsTopic {
	var topics []message.DeleteTopicsTopic
	for _, name := range names {
		topics = append(topics, message.DeleteTopicsTopic{Name: &name})
	}
	return topics
}
