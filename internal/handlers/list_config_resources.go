package handlers

import (
	"slices"
	"strconv"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// ListConfigResources (key 74, KIP-714, KIP-1142): v0-1, always flexible.
//
// Differs from Kafka: client metrics have no configs and are never listed. v0
// lists only client metrics, so its result is empty.
func (h *Handlers) listConfigResources(c *call, req *message.ListConfigResourcesRequest) (*message.ListConfigResourcesResponse, error) {
	resp := &message.ListConfigResourcesResponse{ConfigResources: []message.ListConfigResourcesResponseResource{}}
	err := c.authorizeListing(kafka.OpDescribeConfigs)
	if err == nil {
		err = checkResourceTypes(req.ResourceTypes)
	}
	if err != nil || c.header.Version == 0 {
		resp.ErrorCode = c.code(err)
		return resp, nil
	}
	const bytesPerResource = 48
	groups, topics := c.image.ConfiguredGroupsWithin(c.names.Prefix()), c.listedTopics()
	if err := c.prepareResponse((len(groups) + len(topics)) * bytesPerResource); err != nil {
		return nil, err
	}
	add := func(kind int8, name string) {
		if len(req.ResourceTypes) == 0 || slices.Contains(req.ResourceTypes, kind) {
			resp.ConfigResources = append(resp.ConfigResources, message.ListConfigResourcesResponseResource{ResourceName: name, ResourceType: kind})
		}
	}
	for _, name := range groups {
		if c.mayList(kafka.GroupResource(name)) {
			add(configGroup, name)
		}
	}
	for _, id := range h.Cluster.Brokers() {
		if c.names == nil {
			add(configBrokerLogger, strconv.Itoa(int(id)))
		}
		add(configBroker, strconv.Itoa(int(id)))
	}
	for _, t := range topics {
		if c.mayList(kafka.TopicResource(t.Name)) {
			add(configTopic, t.Name)
		}
	}
	return resp, nil
}

func checkResourceTypes(kinds []int8) error {
	for _, kind := range kinds {
		switch kind {
		case configTopic, configBroker, configBrokerLogger, configClientMetrics, configGroup:
		default:
			return kafka.Errorf(kafka.UnsupportedVersion, "resources of type %d cannot be listed", kind)
		}
	}
	return nil
}
