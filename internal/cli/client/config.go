package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Configs holds configs by name. A nil value is one that the broker hides or, in a change,
// one to delete.
type Configs map[string]*string

// ClusterConfigs returns the dynamic configs that apply to all brokers.
// With names, it returns only those.
func (c *Cluster) ClusterConfigs(ctx context.Context, names ...string) (Configs, error) {
	return c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: names})
}

// ClusterConfig returns one cluster-wide config, or nil if there is none that the caller may read.
func (c *Cluster) ClusterConfig(ctx context.Context, name string) (*string, error) {
	configs, err := c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{name}})
	return configs[name], err
}

// BrokerConfig returns one config of a broker, or nil if it has none of that name.
func (c *Cluster) BrokerConfig(ctx context.Context, id int32, name string) (*string, error) {
	configs, err := c.BrokerConfigs(ctx, id, describeConfigsRequest, name)
	return configs[name], err
}

// BrokerConfigs returns the named configs of a broker. Its error says that request has failed.
func (c *Cluster) BrokerConfigs(ctx context.Context, id int32, request string, names ...string) (Configs, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.Pin(id).describeConfigsFor(ctx, request, kmsg.DescribeConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)), ConfigNames: names,
	})
}

const describeConfigsRequest = "the request to describe configs"

func (c *Cluster) describeConfigs(ctx context.Context, resource kmsg.DescribeConfigsRequestResource) (Configs, error) {
	return c.describeConfigsFor(ctx, describeConfigsRequest, resource)
}

func (c *Cluster) describeConfigsFor(ctx context.Context, request string, resource kmsg.DescribeConfigsRequestResource) (Configs, error) {
	req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{resource}}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	configs := Configs{}
	for _, r := range resp.Resources {
		if err := c.responseError(request, r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
		for _, config := range r.Configs {
			isInherited := resource.ResourceType == kmsg.ConfigResourceTypeGroupConfig && config.Source != kmsg.ConfigSourceGroupConfig
			if !isInherited {
				configs[config.Name] = config.Value
			}
		}
	}
	return configs, nil
}

// AlterClusterConfigs changes the dynamic configs of all brokers atomically.
func (c *Cluster) AlterClusterConfigs(ctx context.Context, changes Configs, validateOnly bool) error {
	return c.alterConfigs(ctx, "the change", kmsg.ConfigResourceTypeBroker, "", changes, validateOnly)
}

// AlterTopicConfigs changes the configs of a topic atomically.
func (c *Cluster) AlterTopicConfigs(ctx context.Context, topic string, changes Configs, validateOnly bool) error {
	return c.alterConfigs(ctx, "the configs of topic "+topic, kmsg.ConfigResourceTypeTopic, topic, changes, validateOnly)
}

func (c *Cluster) alterConfigs(
	ctx context.Context, request string, kind kmsg.ConfigResourceType, name string, changes Configs, validateOnly bool,
) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: changes[key]}
		if config.Value == nil {
			config.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, config)
	}
	return c.alterResource(ctx, request, resource, validateOnly)
}

// AppendClusterConfig adds an item to a list among the dynamic configs of all brokers. It keeps
// the items that others add at the same time.
func (c *Cluster) AppendClusterConfig(ctx context.Context, key, item string) error {
	config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &item, Op: kmsg.IncrementalAlterConfigOpAppend}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	resource.Configs = append(resource.Configs, config)
	return c.alterResource(ctx, "the change", resource, false)
}

func (c *Cluster) alterResource(
	ctx context.Context, request string, resource kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool,
) error {
	req := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly}
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return c.RequestError(request, err)
	}
	for _, r := range resp.Resources {
		err = cmp.Or(err, c.responseError(request, r.ErrorCode, r.ErrorMessage))
	}
	return err
}

// ConfiguredGroups returns the sorted group IDs that have configs. The groups need not exist.
func (c *Cluster) ConfiguredGroups(ctx context.Context) ([]string, error) {
	const request = "the request to list group configs"
	req := kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	var groups []string
	for _, r := range resp.ConfigResources {
		groups = append(groups, r.Name)
	}
	slices.Sort(groups)
	return groups, c.responseError(request, resp.ErrorCode, nil)
}

// DeleteGroupConfigs deletes all configs of a group ID.
func (c *Cluster) DeleteGroupConfigs(ctx context.Context, group string) error {
	const kind = kmsg.ConfigResourceTypeGroupConfig
	configs, err := c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: group})
	if err != nil {
		return err
	}
	for name := range configs {
		configs[name] = nil
	}
	return c.alterConfigs(ctx, fmt.Sprint("the deletion of the configs of group ", group), kind, group, configs, false)
}
