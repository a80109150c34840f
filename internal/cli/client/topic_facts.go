package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// Owner is the holder of the limits that a topic's records count against.
type Owner struct {
	Type string `json:"type"` // tenant, pool or user
	Name string `json:"name"`
}

// TopicOwner returns nil if the topic has no owner that the client may see, as on other brokers.
func (c *Cluster) TopicOwner(ctx context.Context, topic string) (*Owner, error) {
	configs, err := c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{stored.OwnerConfig},
	})
	value := configs[stored.OwnerConfig]
	if value == nil {
		return nil, err
	}
	kind, name, _ := strings.Cut(*value, ":")
	return &Owner{kind, name}, nil
}

// TopicUse is what speaks against deleting a topic.
type TopicUse struct {
	Importers []string // tenants
	Protected bool
}

// TopicUse returns as much as the client may see, which is nothing on other brokers.
func (c *Cluster) TopicUse(ctx context.Context, topic string) (TopicUse, error) {
	configs, err := c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		ConfigNames: []string{stored.ImportersConfig, stored.ProtectedConfig},
	})
	var importers tenantplan.List
	if text := configs[stored.ImportersConfig]; text != nil {
		err = json.Unmarshal([]byte(*text), &importers)
	}
	return TopicUse{Importers: importers.Names, Protected: configs[stored.ProtectedConfig] != nil}, err
}

// TopicTotals returns the total retention of each of the topics that has one which the client may see.
func (c *Cluster) TopicTotals(ctx context.Context, topics ...string) (map[string]*stored.TopicTotal, error) {
	var req kmsg.DescribeConfigsRequest
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{stored.TopicTotalConfig},
		})
	}
	if len(topics) == 0 {
		return nil, nil
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(describeConfigsRequest, err)
	}
	totals := map[string]*stored.TopicTotal{}
	for _, r := range resp.Resources {
		for _, config := range r.Configs {
			if config.Name != stored.TopicTotalConfig || config.Value == nil {
				continue
			}
			totals[r.ResourceName], err = ParseTopicTotal(*config.Value)
			if err != nil {
				return nil, err
			}
		}
	}
	return totals, nil
}

// ParseTopicTotal parses the value of stored.TopicTotalConfig. It returns nil for an empty one.
func ParseTopicTotal(text string) (total *stored.TopicTotal, err error) {
	if text == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(text), &total); err != nil {
		return nil, fmt.Errorf("the broker's value of %s is invalid: %w", stored.TopicTotalConfig, err)
	}
	return total, nil
}

// Sizes returns the bytes that the leader of each partition stores, by index. With an error, it
// returns those that are known.
func (c *Cluster) Sizes(ctx context.Context, partitions []Partition) (map[int32]int64, error) {
	byLeader := map[int32]kadm.TopicsSet{}
	for _, p := range partitions {
		if set := byLeader[p.Leader]; p.Leader >= 0 {
			set.Add(p.Topic, p.Index)
			byLeader[p.Leader] = set
		}
	}
	sizes := map[int32]int64{}
	var firstErr error
	for leader, set := range byLeader {
		dirs, err := c.admin().DescribeBrokerLogDirs(ctx, leader, set)
		firstErr = cmp.Or(firstErr, err, dirs.Error())
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if !p.IsFuture { // a copy that is moving to another directory
				sizes[p.Partition] = p.Size
			}
		})
	}
	return sizes, c.RequestError("the request for the sizes of the partitions", firstErr)
}
