package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
)

// Partition describes a partition. If Err is set, the offsets are -1.
type Partition struct {
	Topic    string  `json:"-"`
	Index    int32   `json:"partition"`
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Start    int64   `json:"start_offset"`
	Stable   int64   `json:"last_stable_offset"`
	End      int64   `json:"end_offset"`
	Err      error   `json:"-"`

	topicID [16]byte
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// SameTopic reports whether two partitions are known to be of one topic, under whichever names.
func (p Partition) SameTopic(other Partition) bool {
	return p.topicID != [16]byte{} && p.topicID == other.topicID
}

// Partitions returns the partitions of a topic in order. It does not create the topic.
func (c *Cluster) Partitions(ctx context.Context, topic string) ([]Partition, error) {
	// The option renews kgo's cache, which can lack a new topic or partition. The requests below then use it.
	detail, err := c.topicDetail(kadm.WithAuthorizedOps(ctx), topic)
	if err != nil {
		return nil, err
	}
	// In this order, concurrent writes cannot make an offset exceed the next.
	starts, startErr := c.admin().ListStartOffsets(ctx, topic)
	stables, stableErr := c.admin().ListCommittedOffsets(ctx, topic)
	ends, endErr := c.admin().ListEndOffsets(ctx, topic)
	var partitions []Partition
	for _, d := range detail.Partitions.Sorted() {
		p := Partition{Topic: topic, Index: d.Partition, Leader: d.Leader, Replicas: d.Replicas, ISR: d.ISR, topicID: detail.ID}
		var errs [3]error
		p.Start, errs[0] = c.listed(p, starts, startErr)
		p.Stable, errs[1] = c.listed(p, stables, stableErr)
		p.End, errs[2] = c.listed(p, ends, endErr)
		if p.Err = cmp.Or(errs[:]...); p.Err != nil {
			p.Start, p.Stable, p.End = -1, -1, -1
		}
		partitions = append(partitions, p)
	}
	return partitions, nil
}

// SelectPartitions returns the given partitions of a topic, or all if there are no
// indexes. It fails unless the offsets of each are known.
func (c *Cluster) SelectPartitions(ctx context.Context, topic string, indexes []int32) ([]Partition, error) {
	partitions, err := c.Partitions(ctx, topic)
	if err != nil {
		return nil, err
	}
	return Select(topic, partitions, indexes)
}

// Select is SelectPartitions for a result of Partitions, which it does not change.
func Select(topic string, partitions []Partition, indexes []int32) ([]Partition, error) {
	for _, index := range indexes {
		if index < 0 || int(index) >= len(partitions) {
			return nil, exit.Usagef("topic %s has no partition %d (the last is %d)", topic, index, len(partitions)-1)
		}
	}
	if len(indexes) > 0 {
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool { return !slices.Contains(indexes, p.Index) })
	}
	for _, p := range partitions {
		if p.Err != nil {
			return nil, p.Err
		}
	}
	return partitions, nil
}

// PartitionCount returns the number of partitions of a topic. It does not create the topic.
func (c *Cluster) PartitionCount(ctx context.Context, topic string) (int32, error) {
	detail, err := c.topicDetail(ctx, topic)
	return int32(len(detail.Partitions)), err
}

func (c *Cluster) topicDetail(ctx context.Context, topic string) (kadm.TopicDetail, error) {
	if topic == "" {
		return kadm.TopicDetail{}, exit.Usagef("the topic name is empty")
	}
	details, err := c.admin().ListTopics(ctx, topic)
	return details[topic], c.RequestError("the request for topic "+topic, cmp.Or(err, details.Error()))
}

// listed picks a partition's offset from the result of ListOffsets, which can be partial.
func (c *Cluster) listed(p Partition, offsets kadm.ListedOffsets, err error) (int64, error) {
	o, ok := offsets.Lookup(p.Topic, p.Index)
	if ok && o.Err == nil {
		return o.Offset, nil
	}
	return -1, c.RequestError("the request for the offsets of "+p.String(), cmp.Or(o.Err, err, error(kerr.LeaderNotAvailable)))
}

// AddPartitions raises the number of partitions of a topic to total.
func (c *Cluster) AddPartitions(ctx context.Context, topic string, total int32, validateOnly bool) error {
	update := c.admin().UpdatePartitions
	if validateOnly {
		update = c.admin().ValidateUpdatePartitions
	}
	request := "the new partitions of topic " + topic
	return c.retryMutation(ctx, func() error {
		results, err := update(ctx, int(total), topic)
		if r := results[topic]; r.Err != nil {
			return c.rejection(request, r.Err, r.ErrMessage)
		}
		return c.RequestError(request, err)
	})
}

// TopicConfig is the effective value of a topic config.
type TopicConfig struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Source string `json:"source"` // topic, broker or default
}

// TopicConfigs returns all configs of a topic, sorted by key.
func (c *Cluster) TopicConfigs(ctx context.Context, topic string) ([]TopicConfig, error) {
	request := "the request for the configs of topic " + topic
	resources, err := c.admin().DescribeTopicConfigs(ctx, topic)
	if err == nil && len(resources) == 0 {
		err = errors.New("the response is empty")
	}
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if r := resources[0]; r.Err != nil {
		return nil, c.rejection(request, r.Err, r.ErrMessage)
	}
	return sortedConfigs(resources[0]), nil
}

// ConfigsOfTopics is TopicConfigs for several topics, by name. A topic with an error has none.
func (c *Cluster) ConfigsOfTopics(ctx context.Context, topics []Topic) map[string][]TopicConfig {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	resources, _ := c.admin().DescribeTopicConfigs(ctx, names...)
	configs := map[string][]TopicConfig{}
	for _, r := range resources {
		configs[r.Name] = sortedConfigs(r)
	}
	return configs
}

func sortedConfigs(r kadm.ResourceConfig) []TopicConfig {
	var configs []TopicConfig
	for _, config := range r.Configs {
		source := "broker"
		switch config.Source {
		case kmsg.ConfigSourceDynamicTopicConfig:
			source = "topic"
		case kmsg.ConfigSourceDefaultConfig:
			source = "default"
		}
		configs = append(configs, TopicConfig{config.Key, config.MaybeValue(), source})
	}
	slices.SortFunc(configs, func(x, y TopicConfig) int { return cmp.Compare(x.Key, y.Key) })
	return configs
}

// FindConfig returns the config with the given key, or the zero value.
func FindConfig(configs []TopicConfig, key string) TopicConfig {
	if i := slices.IndexFunc(configs, func(c TopicConfig) bool { return c.Key == key }); i >= 0 {
		return configs[i]
	}
	return TopicConfig{}
}
