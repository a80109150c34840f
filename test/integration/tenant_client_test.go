package integration

import (
	"strings"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

const brokerConfigType = 4

// alterTenants takes operations such as "shop.users=a,b;broker.fetch=1MiB;shop.prefix". A key
// without a value is deleted.
func (p *rawClient) alterTenants(ops string, validateOnly bool) error {
	p.t.Helper()
	resource := message.IncrementalAlterConfigsResource{ResourceType: brokerConfigType}
	for op := range strings.SplitSeq(ops, ";") {
		key, value, set := strings.Cut(op, "=")
		if !strings.HasPrefix(key, "broker.") {
			key = "tenant." + key
		}
		config := message.IncrementalAlterConfigsConfig{Name: "kaasd." + key, Value: &value}
		if !set {
			config.ConfigOperation = 1
		}
		resource.Configs = append(resource.Configs, config)
	}
	req := &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{resource}, ValidateOnly: validateOnly}
	result := call[message.IncrementalAlterConfigsResponse](p, 1, req).Responses[0]
	if result.ErrorCode == kafka.NoError {
		return nil
	}
	return kafka.Errorf(result.ErrorCode, "%s", deref(result.ErrorMessage))
}

// describeTenants returns the stored keys in the form that alterTenants takes.
func (p *rawClient) describeTenants() string {
	p.t.Helper()
	req := &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: brokerConfigType}}}
	result := call[message.DescribeConfigsResponse](p, 4, req).Results[0]
	if result.ErrorCode != kafka.NoError {
		p.t.Fatalf("describe the tenants: %s", result.ErrorCode)
	}
	var keys []string
	for _, config := range result.Configs {
		if key, ok := strings.CutPrefix(config.Name, "kaasd."); ok {
			keys = append(keys, strings.TrimPrefix(key, "tenant.")+"="+deref(config.Value))
		}
	}
	return strings.Join(keys, ";")
}

// produceBytes writes one record to partition 0 of a topic, and returns the throttle time.
func (p *rawClient) produceBytes(topic string, size int) time.Duration {
	p.t.Helper()
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()
	return p.mustProduce(topic, batch)
}
