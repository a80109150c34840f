package harness

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetGroupConfigs sets configs of a group, each given as NAME=VALUE.
func SetGroupConfigs(t testing.TB, client kmsg.Requestor, group string, configs ...string) {
	t.Helper()
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
	resp, err := req.RequestWith(t.Context(), client)
	Must(t, err)
	Must(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}
