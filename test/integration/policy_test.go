package integration

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/quota/report"
)

// startWithPolicy also returns a function that replaces the policy file.
func startWithPolicy(t *testing.T, text string) (b *brokertest.Broker, replace func(text string)) {
	path := filepath.Join(t.TempDir(), "policy.yaml")
	replace = func(text string) { replaceFile(t, path, "version: 1\n"+text) }
	replace(text)
	return brokertest.Start(t, func(c *broker.Config) { c.Quota.PolicyFile = path }), replace
}

func usageOf(t *testing.T, b *brokertest.Broker, clientID string) report.ClientUsage {
	return getJSON[admin.Usage](t, b, "/v1/usage?client_id="+clientID).Clients[0]
}

// sharedLimitPolicies maps each scope to a policy with LIMIT in place of its rates.
var sharedLimitPolicies = map[string]string{
	report.ScopePool:   "pools: [{name: p, client_ids: [noisy*], LIMIT}]",
	report.ScopeBroker: "pools: [{name: p, client_ids: [noisy*]}]\nbroker: {LIMIT}",
	report.ScopeTopic:  "topics: [{name: logs.*, LIMIT}]",
}

func TestPolicyIsObservedEnforcedAndLifted(t *testing.T) {
	t.Parallel()
	for scope, text := range sharedLimitPolicies {
		t.Run(scope, func(t *testing.T) {
			t.Parallel()
			text += "\nexempt: {client_ids: [noisy-admin]}"
			b, replace := startWithPolicy(t, strings.Replace(text, "LIMIT", "produce: 1000, mode: observe", 1))
			noisy := namedClient(t, b, "noisy")
			produceN(t, noisy, "logs.a", 1, 500_000)
			if got := scrape(t, b).sum("kaasd_quota_observed_excess_bytes_total", "scope", scope); got < 499_000 || usageOf(t, b, "noisy").ThrottledRequests > 0 {
				t.Errorf("observed excess = %g, want about 499000 and no throttle", got)
			}

			replace(strings.Replace(text, "LIMIT", "produce: 1000", 1))
			eventually(t, "the limit is enforced", func() bool { return scrape(t, b).sum("kaasd_quota_shared_enforced") == 1 })
			produceN(t, noisy, "logs.a", 1, 500_000)
			produceN(t, namedClient(t, b, "noisy-2"), "logs.b", 1, 500_000)
			produceN(t, namedClient(t, b, "noisy-admin"), "logs.a", 1, 500_000)
			produceN(t, namedClient(t, b, "quiet"), "orders", 1, 1)
			for id, want := range map[string]int64{"noisy": 1, "noisy-2": 1, "noisy-admin": 0, "quiet": 0} {
				if got := usageOf(t, b, id).Produce; got.ThrottledRequests != want || got.Bytes == 0 || want > 0 && got.Limit.Scope != scope {
					t.Errorf("%s: got %+v, want %d throttles by the %s", id, got, want, scope)
				}
			}
			if got := dial(t, b.Plain).describe(); len(got) > 0 {
				t.Errorf("DescribeClientQuotas = %v, want nothing", got)
			}

			replace("pool: []")
			eventually(t, "the status names the mistake", func() bool {
				return strings.Contains(getJSON[admin.Status](t, b, "/v1/status").Policy.Error, "policy.yaml:2: pool: unknown key")
			})
			awaitMuted(t, b, "produce", 2)
			replace("")
			awaitMuted(t, b, "produce", 0)
		})
	}
}

func TestSharedLimitsPaceConsumers(t *testing.T) {
	t.Parallel()
	for scope, text := range sharedLimitPolicies {
		t.Run(scope, func(t *testing.T) {
			t.Parallel()
			b, _ := startWithPolicy(t, strings.Replace(text, "LIMIT", "fetch: 500kB", 1))
			produceN(t, namedClient(t, b, "writer", kgo.ProducerBatchMaxBytes(16<<10)), "logs.a", 100, 10_000)
			start := time.Now()
			consumeN(t, b.Plain, "logs.a", 100, kgo.ClientID("noisy"))
			if took := time.Since(start); took < 900*ms {
				t.Errorf("read the burst and one more second of data in %v", took)
			}
		})
	}
}

func TestFetchLeavesOutTopicInDebt(t *testing.T) {
	t.Parallel()
	b, replace := startWithPolicy(t, "topics: [{name: slow, fetch: 100}]")
	writer := namedClient(t, b, "writer")
	dial(t, b.Plain).newTopic("slow")
	produceN(t, writer, "fast", 1, 1000)
	reader := namedClient(t, b, "reader", kgo.ConsumeTopics("slow", "fast"), kgo.FetchMaxWait(50*ms))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	expect := func(topic string) {
		t.Helper()
		if got := reader.PollFetches(ctx).Records(); len(got) != 1 || got[0].Topic != topic {
			t.Fatalf("got %d records, want one of %s", len(got), topic)
		}
	}
	expect("fast")
	produceN(t, writer, "slow", 2, 600_000)
	expect("slow") // the first batch puts the topic in debt
	for range 3 {
		produceN(t, writer, "fast", 1, 1000)
		expect("fast")
	}
	if resp := call[message.FetchResponse](dial(t, b.Plain), 12, fetchRequest("slow", 0)); resp.ThrottleTimeMs < 5e6 {
		t.Errorf("fetch of only the topic in debt: throttle = %d ms, want the whole debt", resp.ThrottleTimeMs)
	}
	if got := getJSON[admin.Policy](t, b, "/v1/policy").Topics[0].Fetch; got.Bytes/1000 != 600 || got.ThrottledRequests != 1 {
		t.Errorf("topic rule = %+v, want one batch and one throttle", got)
	}
	replace("")
	expect("slow")
}

func TestPoolClosesConnectionsOverItsLimit(t *testing.T) {
	t.Parallel()
	b, _ := startWithPolicy(t, "pools: [{name: p, client_ids: [app-*], max_connections: 1}]")
	ping := func(c *kgo.Client) error {
		_, err := c.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrApiVersionsRequest())
		return err
	}
	first, second := namedClient(t, b, "app-1"), namedClient(t, b, "app-2")
	if err := ping(first); err != nil {
		t.Fatal(err)
	}
	if ping(second) == nil || scrape(t, b).sum("kaasd_quota_pool_connections_rejected_total") == 0 {
		t.Error("the second connection was not closed and counted")
	}
	first.Close()
	eventually(t, "the pool has capacity again", func() bool { return ping(second) == nil })
}

func TestPolicyMetricFamilies(t *testing.T) {
	t.Parallel()
	b, _ := startWithPolicy(t, "broker: {produce: 1}\npools: [{name: p, users: [a], max_connections: 1, request: 50}]")
	all := scrape(t, b)
	var families []string
	for _, part := range []string{"observed", "policy", "pool", "shared"} {
		families = append(families, all.families("kaasd_quota_"+part)...)
	}
	golden(t, "metrics-policy.txt", families)
	metricsPassTheLinter(t, b)
}
