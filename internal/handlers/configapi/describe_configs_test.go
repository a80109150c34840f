package configapi_test

import (
	"fmt"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/configapi"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

func TestConfigsSizeEstimate(t *testing.T) {
	r := NewFixture(t)
	req := &message.DescribeConfigsRequest{IncludeSynonyms: true, IncludeDocumentation: true}
	for i := range 20 {
		name := r.Topic(fmt.Sprintf("topic-%d", i), 5).Name
		req.Resources = append(req.Resources, message.DescribeConfigsResource{ResourceType: ConfigTopic, ResourceName: name})
	}
	var resp message.DescribeConfigsResponse
	r.Connect(PlainListener).Get(kafka.KeyDescribeConfigs, 4, req, &resp)
	WantEstimate(t, resp.Results, configapi.ConfigsBytes(&request.Call{Image: r.Metadata.Image()}, req.Resources))
}
