//go:build !nocluster

package cli

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

func TestImportInACluster(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	c := brokertest.StartCluster(t, 3, initialized(t, b.dir))
	b.address = c.Broker(1).SASL
	web, ads := b.createTenant("web", "--namespace"), b.createTenant("ads", "--namespace --self-service")
	web.must("topic create events --partitions 3")
	for partition := range 3 {
		web.must(fmt.Sprint("topic produce events --partition ", partition))
	}
	const grant = " --user ads --operation read --topic events"
	web.must("acl add" + grant)
	ads.must("tenant set ads --imports clicks=web.events")
	ads.want("topic consume clicks --group g", `^(record\n){3}`)

	policy, err := http.Get("http://" + c.Broker(1).HTTP + "/v1/policy")
	b.check(err)
	defer policy.Body.Close()
	if text, _ := io.ReadAll(policy.Body); !strings.Contains(string(text), `"clicks=web.events"`) {
		t.Errorf("the HTTP API lacks the import: %s", text)
	}

	member := ads.connect()
	heartbeat := func(epoch int32) {
		req := kmsg.NewConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch = "g", "m", epoch
		req.RebalanceTimeoutMillis = 60_000
		req.SubscribedTopicNames = []string{"clicks"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		resp, err := req.RequestWith(t.Context(), member.Client)
		b.check(err)
		b.check(kerr.ErrorForCode(resp.ErrorCode))
	}
	heartbeat(0)
	for id := 1; id <= 3; id++ { // two of them do not coordinate the group
		req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "kaasd.tenant.ads.imports", Value: new("clicks=other")}},
		}}}
		resp, err := req.RequestWith(t.Context(), member.Broker(id))
		b.check(err)
		if got := resp.Resources[0]; got.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(*got.ErrorMessage, `group "g"`) {
			t.Errorf("broker %d: got error %d, want one that names the group", id, got.ErrorCode)
		}
	}
	heartbeat(-1)
	web.must("acl remove --yes" + grant)
	ads.must("tenant set ads --imports views=web.events")
	ads.wantError("topic consume views", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")
}
