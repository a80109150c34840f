//go:build !nocluster

package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

func TestStatusOfAStoredTenantShowsItsRejections(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, "")
		f.storeTenants("shop.users=alice;shop.max_storage=1MiB;shop.produce=100MiB;other.users=bob")
		noErrors(t, f.write(bob, "bob", 1))
		expectEqual(t, "creation", f.dial(alice).tryCreate("big", 1).ErrorCode, kafka.NoError)
		fillTopic(t, f.client(alice, kgo.ClientID("filler"), kgo.ProducerBatchCompression(kgo.NoCompression())), 300_000)

		resource := message.DescribeConfigsResource{ResourceType: brokerConfigType, ConfigurationKeys: []string{"kaasd.tenant.shop.status"}}
		req := &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{resource}}
		rejecting := 0
		for _, b := range f.brokers() {
			text := deref(call[message.DescribeConfigsResponse](dial(t, b.Plain), 4, req).Results[0].Configs[0].Value)
			var s stored.Status
			noErrors(t, json.Unmarshal([]byte(text), &s))
			if strings.Contains(text, bob.name) || s.Rates[0].Limit != 100<<20 || s.Rates[0].PerBroker != (brokers > 1) {
				t.Errorf("got %s, want the limit of shop and nothing of bob", text)
			}
			isFiller := func(a stored.ApplicationStatus) bool { return a.Application == "filler" && a.RejectedFor == "storage" }
			if s.Resources[0].Rejecting && slices.ContainsFunc(s.Applications, isFiller) && s.Users[0].User == alice.name {
				rejecting++
			}
		}
		expectEqual(t, "brokers that report the rejection", rejecting, 1)
	})
}
