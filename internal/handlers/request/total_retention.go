package request

import (
	"encoding/json"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

var TotalProperty = metadata.Property{Type: metadata.String, Doc: "the total retention of the topic's tenant or broker, as JSON"}

// TotalEntries returns the total retention of a topic if keys name it. An outsider does not learn a
// tenant's total, unless it may change the topic's retention, as a copy does.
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
