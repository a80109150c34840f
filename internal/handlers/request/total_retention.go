package request

import (
	"encoding/json"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// TotalProperty defines the read-only topic config that TotalEntries returns.
var TotalProperty = metadata.Property{Type: metadata.String, Doc: "the total retention of the topic's tenant or broker, as JSON"}

// TotalEntries returns the config that shows a topic's total retention, if keys name it. A client
// outside the tenant gets it only if it may change the topic's retention, as a tool that copies the
// topic does.
func (c *Call) TotalEntries(t *metadata.Topic, keys []string) []metadata.Entry {
	if !slices.Contains(keys, stored.TopicTotalConfig) {
		return nil
	}
	total := c.Image.TotalOf(t)
	if total.Bytes == 0 {
		return nil
	}
	if total.Tenant != "" && !c.IsOwnerOrOperator(t) && !c.IsAuthorized(kafka.OpAlterConfigs, kafka.TopicResource(t.Name)) {
		return nil
	}
	text, _ := json.Marshal(total) // it has no field that can fail
	v := metadata.Value{Name: stored.TopicTotalConfig, Text: string(text), Source: metadata.FromDefault}
	return []metadata.Entry{{Value: v, Property: &TotalProperty}}
}
