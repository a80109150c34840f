package handlerstest

import (
	"fmt"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Operation parses "k=v" (set), "-k" (delete), "k+=v" (append), "k-=v" (subtract) or "k"
// (set to null).
func Operation(s string) message.IncrementalAlterConfigsConfig {
	if name, ok := strings.CutPrefix(s, "-"); ok {
		return message.IncrementalAlterConfigsConfig{Name: name, ConfigOperation: configDelete}
	}
	for sign, op := range map[string]int8{"+=": configAppend, "-=": configSubtract} {
		if name, value, ok := strings.Cut(s, sign); ok {
			return message.IncrementalAlterConfigsConfig{Name: name, ConfigOperation: op, Value: &value}
		}
	}
	name, value, ok := strings.Cut(s, "=")
	if !ok {
		return message.IncrementalAlterConfigsConfig{Name: name}
	}
	return message.IncrementalAlterConfigsConfig{Name: name, Value: &value}
}

// ConfigOps builds the operations on one resource.
func ConfigOps(kind int8, name string, ops ...string) message.IncrementalAlterConfigsResource {
	r := message.IncrementalAlterConfigsResource{ResourceType: kind, ResourceName: name}
	for _, op := range ops {
		r.Configs = append(r.Configs, Operation(op))
	}
	return r
}

// DescribeLine formats a result as its error code and "name=value(source,type)" for each config.
func DescribeLine(r message.DescribeConfigsResponseResult) string {
	line := fmt.Sprint(int16(r.ErrorCode))
	for _, c := range r.Configs {
		fixed := ""
		if c.ReadOnly {
			fixed = ",fixed"
		}
		line += fmt.Sprintf(" %s=%s(%d,%d%s)", c.Name, Deref(c.Value), c.ConfigSource, c.ConfigType, fixed)
	}
	return line
}

// The resource types and operations of the config APIs (KIP-133, KIP-339).
const (
	ConfigTopic         = 2
	ConfigBroker        = 4
	ConfigBrokerLogger  = 8
	ConfigClientMetrics = 16
	ConfigGroup         = 32

	configDelete   = 1
	configAppend   = 2
	configSubtract = 3
)

// ExpandKey lets "@shop.users" stand for "kaasd.tenant.shop.users".
func ExpandKey(text string) string { return strings.ReplaceAll(text, "@", stored.TenantPrefix) }

// AlterBroker sends operations, separated by spaces, and returns the code and the message.
func AlterBroker(p *Peer, broker, ops string) string {
	var resp message.IncrementalAlterConfigsResponse
	resources := []message.IncrementalAlterConfigsResource{ConfigOps(ConfigBroker, broker, strings.Fields(ExpandKey(ops))...)}
	p.Get(kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: resources}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, Deref(resp.Responses[0].ErrorMessage))
}

// DescribeBroker describes the broker configs with the given keys, which spaces separate.
func DescribeBroker(p *Peer, broker, keys string) string {
	var resp message.DescribeConfigsResponse
	resource := message.DescribeConfigsResource{ResourceType: ConfigBroker, ResourceName: broker, ConfigurationKeys: strings.Fields(ExpandKey(keys))}
	p.Get(kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{resource}}, &resp)
	return strings.ReplaceAll(DescribeLine(resp.Results[0]), stored.TenantPrefix, "@")
}
