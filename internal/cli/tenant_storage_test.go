package cli

import (
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
)

func TestTopicListHasTheSizesThatALoginMaySee(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	bank := b.createTenant("bank", "")
	bank.must("topic create bank.rates")
	shop := b.createTenant("shop", "--namespace --imports rates=bank.rates")
	bank.must("acl add --user shop --operation read --topic bank.rates")
	shop.must("topic create empty orders --partitions 2")
	shop.must("topic produce orders --partition 0")
	shop.must("topic produce orders --partition 1")
	shop.want("topic list", `REPLICAS +SIZE\nempty +2 +1 +0 B\norders +2 +1 +148 B\nrates +1 +1 +-\n$`)
	b.want("topic list -o json", `"name":"shop.orders"[^}]*"size_bytes":148}`)
	bank.want("topic list", `REPLICAS\nbank\.rates +1 +1\n$`)
}

// wantForecast checks the topic in the forecast for shop, which has used 150 of 200 GiB.
func (b sharedBroker) wantForecast(rate float64, topic string, more ...stored.ResourceStatus) {
	b.t.Helper()
	c := b.connect()
	tenants, err := tenantadmin.Load(b.t.Context(), c)
	b.check(err)
	got := tenantadmin.ForecastStorage(b.t.Context(), c, tenants["shop"], tenantadmin.Status{
		Rates:     []stored.RateStatus{{Quota: "produce", Rate: rate}},
		Resources: append(more, stored.ResourceStatus{Resource: "storage", Used: 150 << 30, Limit: 200 << 30}),
	})
	var want *tenantadmin.Forecast
	if topic != "" {
		left := time.Duration((50<<30)/rate) * time.Second
		want = &tenantadmin.Forecast{Topic: topic, Rate: rate, Limit: 200 << 30, Left: left, Retention: 2 * left}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		b.t.Errorf("forecast (-want +got):\n%s", diff)
	}
}

func TestForecastNamesTheLargestTopicWithTheDefaultRetention(t *testing.T) {
	t.Parallel()
	const fast, slow = 512 << 10, 256 << 10 // 347 KiB/s fill 200 GiB in seven days
	b := startShared(t)
	web := b.createTenant("web", "--namespace")
	web.must("topic create events")
	web.must("topic produce events")
	shop := b.createTenant("shop", "--namespace --imports a-import=web.events")
	web.must("acl add --user shop --operation read,describe-configs --topic events")
	for topic, config := range map[string]string{"aged": "retention.ms=30d", "bounded": "retention.bytes=1TiB", "accounts": "cleanup.policy=compact"} {
		shop.must("topic create " + topic + " --config " + config)
		shop.must("topic produce " + topic + " --key-separator c")
	}
	shop.must("topic create carts orders unused")
	shop.wantForecast(fast, "")
	b.wantForecast(fast, "")

	for _, topic := range []string{"carts", "orders", "orders"} {
		shop.must("topic produce " + topic)
	}
	shop.wantForecast(fast, "orders")
	b.wantForecast(fast, "shop.orders")
	shop.wantForecast(slow, "")
	shop.wantForecast(0, "")
	// At this limit, the request for sizes would get the connection closed.
	shop.wantForecast(fast, "carts", stored.ResourceStatus{Resource: "connections", Used: 3, Limit: 3})

	b.check(b.connect().AlterClusterConfigs(t.Context(), client.Configs{"kaasd.tenant.shop.total_retention": new("100GiB")}, false))
	shop.wantForecast(fast, "")
	b.must("tenant set shop --unset total_retention")

	setDefault := func(key, value string) {
		b.check(b.connect().AlterClusterConfigs(t.Context(), client.Configs{key: &value}, false))
	}
	setDefault("log.retention.ms", "-1")
	shop.wantForecast(slow, "orders")
	setDefault("log.retention.bytes", "1000000000")
	shop.wantForecast(fast, "")
}

func TestDescribeSuggestsARetentionThatEndsItsNote(t *testing.T) {
	t.Parallel()
	shop := startShared(t).createTenant("shop", "--namespace --max-storage 64MiB")
	shop.background("perf produce --topic orders --rate 20KiB --duration 10m")
	out := awaitText(t, func() string { return shop.must("tenant describe") },
		`tenant shop reaches its max_storage in \w+, .* topic orders `, `total_retention, to at most 32.0 MiB`)
	shop.must(regexp.MustCompile(`topic alter .*`).FindString(out) + " --yes")
	shop.wantWithout("tenant describe", "note:")
}
