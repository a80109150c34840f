//go:build !nocluster

package integration

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/admin"
	"kaasd/internal/kafka"
)

func TestRejectedWritesAreShownWithTheirClient(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_storage: 1MiB"))
		expectEqual(t, "creation", f.dial(alice).tryCreate("big", 1).ErrorCode, kafka.NoError)
		expectEqual(t, "creation", f.dial(bob).tryCreate("small", 1, "max.message.bytes=100").ErrorCode, kafka.NoError)
		uncompressed := kgo.ProducerBatchCompression(kgo.NoCompression())
		fillTopic(t, f.client(alice, kgo.ClientID("filler"), uncompressed), 300_000)
		large := &kgo.Record{Topic: "small", Value: make([]byte, 200)}
		if err := f.client(bob, kgo.ClientID("large"), uncompressed).ProduceSync(t.Context(), large).FirstErr(); err == nil {
			t.Fatal("a record above max.message.bytes was accepted")
		}
		noErrors(t, f.write(bob, "bob", 1))

		u := getJSON[admin.Usage](t, f.brokers()[0], "/v1/usage?rejected=true&sort=user&brokers=all")
		if len(u.Clients) != 2 || u.Summary.RejectedClients != 2 {
			t.Fatalf("got %+v, want two rejected clients", u)
		}
		atLimit := u.Clients[0].Rejected
		expectEqual(t, "client", u.Clients[0].ClientID, "filler")
		expectEqual(t, "limit", atLimit.Pool+" "+atLimit.Resource+" "+atLimit.API, "a storage Produce")
		if !strings.Contains(atLimit.Message, "max_storage is 1.0 MiB") {
			t.Errorf("got the message %q, want the limit", atLimit.Message)
		}
		expectEqual(t, atLimit.Key, atLimit.Limit, 1<<20)
		first := getJSON[admin.Tenants](t, f.brokers()[0], "/v1/tenants?brokers=all").Tenants[0]
		expectEqual(t, "first tenant", first.Pool+" "+first.Resources[0].Resource+" "+first.Resources[0].RejectedBy, "a storage limit")
		expectEqual(t, "client", u.Clients[1].ClientID, "large")
		expectEqual(t, "error", u.Clients[1].Rejected.Error, "MESSAGE_TOO_LARGE")
	})
}

func TestBottleneckNamesTheApplicationThatUsesUpAPool(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("produce: 1KiB"), kafkaModel)
		expectEqual(t, "creation", f.dial(alice).tryCreate("orders", 1).ErrorCode, kafka.NoError)
		send := func(clientID string, size int) {
			client := f.client(alice, kgo.ClientID(clientID), kgo.ProducerBatchCompression(kgo.NoCompression()))
			noErrors(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr())
		}
		send("cart", 10)
		send("checkout-7d9f8b6c5-x2k4p", 500_000)
		const want = "kaasd quota set --user alice --client-id-prefix checkout- produce=512B"
		eventually(t, "the command is "+want, func() bool {
			all := getJSON[admin.Bottlenecks](t, f.brokers()[0], "/v1/bottlenecks?brokers=all")
			return all.Usage == nil && len(all.Bottlenecks) == 1 && all.Bottlenecks[0].Heaviest.Command == want
		})
	})
}
