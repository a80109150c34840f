package integration

import (
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// A broker resource names this broker or, if empty, the cluster default. Any other name
// is INVALID_REQUEST.
func TestConfigAPIsRejectOtherBrokerIDs(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	for name, want := range map[string]kafka.Code{"1": kafka.NoError, "": kafka.NoError, "2": kafka.InvalidRequest, "-1": kafka.InvalidRequest, "one": kafka.InvalidRequest} {
		for version := int16(1); version <= 4; version++ {
			resp := call[message.DescribeConfigsResponse](p, version, &message.DescribeConfigsRequest{
				Resources: []message.DescribeConfigsResource{{ResourceType: 4, ResourceName: name}}, IncludeSynonyms: true,
			})
			if got := resp.Results[0]; got.ErrorCode != want || got.ResourceName != name || want != kafka.NoError && len(got.Configs) > 0 {
				t.Errorf("DescribeConfigs v%d of %q: %s with %d configs", version, name, got.ErrorCode, len(got.Configs))
			}
		}
		for version := range int16(2) {
			resp := call[message.IncrementalAlterConfigsResponse](p, version, &message.IncrementalAlterConfigsRequest{
				Resources: []message.IncrementalAlterConfigsResource{{ResourceType: 4, ResourceName: name,
					Configs: []message.IncrementalAlterConfigsConfig{{Name: "log.retention.ms", Value: new("7200000")}}}},
			})
			if got := resp.Responses[0]; got.ErrorCode != want || got.ResourceName != name {
				t.Errorf("IncrementalAlterConfigs v%d of %q: %s", version, name, got.ErrorCode)
			}
		}
	}
}
