package integration

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/object/objecttest"
)

// namedClient returns a client that does not compress.
func namedClient(t *testing.T, b *brokertest.Broker, id string, o ...kgo.Opt) *kgo.Client {
	return newClient(t, b.Plain, append(o, kgo.ClientID(id), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

func TestUsageIsVisibleWithoutQuotas(t *testing.T) {
	t.Parallel()
	for _, model := range []func(*broker.Config){userModel, kafkaModel} {
		b := brokertest.Start(t, model)
		noisy := namedClient(t, b, "noisy", kgo.SoftwareNameAndVersion("app", "1.2"))
		produceN(t, noisy, "t", 20, 100_000)
		consumeN(t, b.Plain, "t", 20, kgo.ClientID("reader"))

		u := getJSON[admin.Usage](t, b, "/v1/usage?sort=user&limit=1")
		c := u.Clients[0]
		if c.ClientID != "noisy" || c.Produce.Bytes/10_000 != 200 || c.Produce.Limit != nil || c.Requests == 0 || u.Other.Fetch.Bytes < 2e6 {
			t.Errorf("got %+v, want 2 MB produced by noisy and fetched by others", u)
		}
		if got := scrape(t, b).sum("kaasd_client_bytes_total", "user", "ANONYMOUS", "client_id", "noisy"); got != float64(c.Produce.Bytes) {
			t.Errorf("metric = %g, want %d", got, c.Produce.Bytes)
		}
		var in int64
		for _, conn := range getJSON[admin.Connections](t, b, "/v1/connections?client_id=noisy").Connections {
			if in += conn.BytesIn; conn.SoftwareName != "app" || conn.SoftwareVersion != "1.2" || conn.BytesOut == 0 {
				t.Errorf("connection = %+v, want app 1.2 with responses", conn)
			}
		}
		if in <= c.Produce.Bytes {
			t.Errorf("connections received %d bytes, want more than %d", in, c.Produce.Bytes)
		}
		noisy.Close()
		eventually(t, "no connection is counted", func() bool { return getJSON[admin.Usage](t, b, "/v1/usage").Summary.Connections == 0 })
	}
}

func TestUsersAndTheirConnections(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, fileQuota(`"producerMaxByteRatePerBroker":100`), func(c *broker.Config) {
		c.ScramUsers = map[string]string{"alice": "static-secret"}
	})
	want := admin.Users{Matched: 2, Users: []admin.User{{
		Name: "alice", Sources: []string{"file", "config"}, AuthType: "plain", Quotas: map[string]float64{kafka.ProducerByteRate: 100}, CanLogin: true,
	}}}
	if diff := cmp.Diff(want, getJSON[admin.Users](t, b, "/v1/users?limit=1")); diff != "" {
		t.Errorf("users (-want +got):\n%s", diff)
	}
	dialAs(t, b.SASL, "alice", "a-secret").exceedQuota("t")
	eventually(t, "the connection is listed as muted", func() bool {
		c := getJSON[admin.Connections](t, b, "/v1/connections?user=alice")
		return c.Connections[0].MutedUntil.After(c.AsOf)
	})
	if c := getJSON[admin.Usage](t, b, "/v1/usage?throttled=true").Clients; len(c) != 1 || c[0].User != "alice" || c[0].Produce.Limit.Source != "base" {
		t.Errorf("clients = %+v, want only alice, limited by the credentials file", c)
	}
	for _, path := range []string{"/v1/usage", "/v1/usage/peaks", "/v1/bottlenecks", "/v1/policy", "/v1/connections", "/v1/users"} {
		if status, body := httpGet(t, b, path+"?ip=1"); status != http.StatusBadRequest || !strings.Contains(body, "unknown parameter") {
			t.Errorf("%s with an unknown parameter: %d %s", path, status, body)
		}
	}
}

func TestTenantsAreVisible(t *testing.T) {
	t.Parallel()
	b, _ := startWithPolicy(t, "pools: [{name: p, client_ids: [c], max_groups: 7}]")
	produceN(t, namedClient(t, b, "c"), "t", 1, 100)
	all := getJSON[admin.Tenants](t, b, "/v1/tenants?search=p&brokers=all")
	want := admin.Holding{Resource: "groups", Unit: "count", Limit: 7}
	if len(all.Tenants) != 1 || !slices.Contains(all.Tenants[0].Resources, want) || all.Brokers != nil {
		t.Errorf("got %+v, want only pool p, with %+v", all, want)
	}
	metrics := scrape(t, b)
	golden(t, "metrics-tenant.txt", append(metrics.families("kaasd_budget_"), metrics.families("kaasd_tenant_")...))
}

func TestWaitForUploadsIsVisibleAndNoThrottle(t *testing.T) {
	t.Parallel()
	var link objecttest.Link
	b := brokertest.StartCluster(t, 1, func(c *broker.Config) {
		c.MemoryLimit = 64 << 20 // 8 MiB of upload buffers
		link.Bucket = c.Cluster.Bucket
		c.Cluster.Bucket = &link
	}).Broker(1)
	produceN(t, namedClient(t, b, "quiet"), "t", 1, 100)
	link.SetSpeed(1e6)
	ctx, stop := context.WithCancel(t.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer link.SetSpeed(0)
	defer stop()
	for range 16 {
		busy := namedClient(t, b, "busy")
		producers.Go(func() {
			for ctx.Err() == nil {
				produceN(t, busy, "t", 1, 900_000)
			}
		})
	}
	var u admin.Usage
	eventually(t, "the busy client waits for uploads", func() bool {
		u = getJSON[admin.Usage](t, b, "/v1/usage?sort=user")
		return u.Clients[0].Waiting.For == "uploads"
	})
	if u.Clients[0].ClientID != "busy" || u.Clients[1].Waiting.For == "uploads" || u.Summary.ThrottledClients > 0 {
		t.Errorf("got %+v, want only busy to wait, and nobody throttled", u)
	}
	if got := scrape(t, b).sum("kaasd_tenant_wait_seconds_total", "user", "ANONYMOUS", "resource", "uploads"); got < 0.5 {
		t.Errorf("got %g s in the metric, want at least the 0.5 s that usage shows", got)
	}
}
