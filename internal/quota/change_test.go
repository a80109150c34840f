package quota

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// These tests check that no change does the opposite of its purpose.

func TestRestoreReturnsAKeyToItsFile(t *testing.T) {
	const produce, fetch = kafka.ProducerByteRate, kafka.ConsumerByteRate
	e := newEnforcer()
	e.SetCredentials(map[string]model.Limits{"a": {produce: 100, fetch: 200}}, nil)
	c, restore := e.Client("a", ""), remove(kafka.QuotaRestore)
	for i, step := range []struct {
		ops            []model.Op
		produce, fetch float64
		overridden     bool
	}{
		{[]model.Op{remove(produce), restore}, 100, 200, false},
		{[]model.Op{set(produce, 1), set(fetch, 2)}, 1, 2, true},
		{[]model.Op{remove(produce), restore}, 100, 2, true},
		{[]model.Op{set(fetch, 3), set(kafka.QuotaLifetime, 3600)}, 100, 3, true},
		{[]model.Op{remove(fetch), restore}, 100, 2, true},
		{[]model.Op{remove(fetch), restore}, 100, 200, false},
		{[]model.Op{remove(produce)}, 0, 200, true}, // as kafka-configs.sh does
		{[]model.Op{remove(produce), restore}, 100, 200, false},
	} {
		r := alter(e, user("a"), step.ops...)
		p, f := limitOf(c, model.Produce), limitOf(c, model.Fetch)
		if r.Err != nil || p != step.produce || f != step.fetch || e.HasOverride("a") != step.overridden {
			t.Errorf("step %d: got %g and %g, an override: %t, and %v; want %+v", i, p, f, e.HasOverride("a"), r.Err, step)
		}
	}
}

func TestRaiseOfADefaultKeepsItsBurst(t *testing.T) {
	e := newKafka()
	c := e.Client("a", "")
	setQuota(t, e, "user=a", kafka.ProducerByteRate, 2000)
	for file, want := range map[string]time.Duration{
		"produce: 1000, burst: 60s": time.Minute, "produce: 3000, burst: 60s": 10 * time.Second, "produce: 1000, burst: 2s": 10 * time.Second,
	} {
		setPolicy(t, e, "quotas: [{user_default: true, "+file+"}]")
		if got := c.bucket(model.Produce).Burst(); got != want {
			t.Errorf("under %s: got a burst of %v, want %v", file, got, want)
		}
	}
}

func TestThrottleEndsWithItsExpiringValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnforcer()
		alter(e, user("a"), set(kafka.ProducerByteRate, 10_000), set(kafka.QuotaLifetime, 20))
		c := e.Client("a", "")
		time.Sleep(5 * time.Second)
		check := func(when string, want int32) {
			t.Helper()
			if got := c.Charge(model.Produce, 1e6, time.Now()).Millis(); got != want {
				t.Errorf("%s: got a throttle of %d ms, want %d", when, got, want)
			}
		}
		check("under the expiring value", 15_000)
		setPolicy(t, e, "pools: [{name: p, users: [a], produce: 20000}]")
		check("beside a pool", 49_000)
		setQuota(t, e, "user=a", kafka.ProducerByteRate, 10_000)
		check("once it lasts", 299_000)
	})
}

func TestObservedPoolLiftsNoLimit(t *testing.T) {
	const file = `version: 1
pools:
- {name: tried, client_ids: ["app-*"], produce: 1, mode: observe}
- {name: apart, users: [b], client_ids: [other], produce: 1, mode: observe}
- {name: held, users: [a], produce: 1000}`
	p, err := policy.Parse("policy", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := newEnforcer()
	e.SetPolicy(p)
	if !e.Client("a", "app-1").Charge(model.Produce, 5000, time.Now()).Muted() || e.ResolveShared("b", "app-1").Pool != "tried" {
		t.Error("the enforced pool must limit a, and the observed one count b")
	}
	want := []string{`pool "tried" is only observed, so it does not count the clients of the enforced pool "held"`}
	if got := p.Warnings(); !slices.Equal(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

func TestMembersOfAnObservedPoolKeepTheirShares(t *testing.T) {
	const file = "broker: {RATE: 1200kB}\npools: [{name: p, users: [a, b, c], RATE: 1kB, mode: observe}]"
	simulateKind(t, model.Produce, newEnforcer, file, func(s *simulation) {
		for _, user := range []string{"a", "b", "c", "d"} {
			s.start(user, 1, 3000, time.Millisecond)
		}
		time.Sleep(time.Minute)
		for _, row := range s.e.Usage(time.Now(), report.UsageFilter{}).Clients {
			s.within(3, row.User, row.Produce.Rate, 300_000)
		}
		if got := s.e.PolicyStatus(time.Now()).Pools[0].Connections; got != 3 {
			s.Errorf("the pool has %d connections, want 3", got)
		}
	})
}

func TestReloadLogsWhatItLiftsAndWhatStaysHidden(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	e := New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.New(core), nil)
	expect := func(want ...string) {
		t.Helper()
		got := report.Each(logs.TakeAll(), func(l observer.LoggedEntry) string {
			fields := l.ContextMap()
			return fmt.Sprintf("%s: %v, %v", l.Message, fields["entity"], cmp.Or(fields["hidden_by"], fields["from"], fields["suppressed"]))
		})
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	e.SetCredentials(map[string]model.Limits{"a": {kafka.ProducerByteRate: 5000}}, nil)
	setPolicy(t, e, "quotas: [{user: a, produce: 2000, mode: observe}]")
	expect()
	setPolicy(t, e, "quotas: [{user: a, produce: 2000}]")
	expect("a new quota in the policy file is hidden: user a, the credentials file")
	setPolicy(t, e, "quotas: [{user: a, produce: 2000, fetch: 1}, {user_default: true, produce: 9000}, {client_id: x, produce: 1}]")
	expect("a new quota in the policy file is hidden: client-id x, user-default")
	setPolicy(t, e, "quotas: [{user_default: true, produce: 9000}]")
	expect("the reload has lifted a limit: user a, <nil>")
	e.SetCredentials(nil, map[string]*tenant.Rates{"a": {Produce: 5000, Observe: true}})
	expect("the reload has lifted a limit: user a, user-default")
	setQuota(t, e, "user=a", kafka.ProducerByteRate, 7000)
	e.SetCredentials(map[string]model.Limits{"a": {kafka.ProducerByteRate: 5000}}, nil)
	expect("a new quota in the credentials file is hidden: user a, the override")

	many := map[string]model.Limits{}
	for i := range 1000 {
		many[fmt.Sprint("u", i)] = model.Limits{kafka.ProducerByteRate: 1}
	}
	e.SetCredentials(many, nil)
	e.SetCredentials(nil, nil)
	if all := logs.All(); len(all) != maxReloadLines+1 || all[maxReloadLines].ContextMap()["suppressed"] != int64(1000-maxReloadLines) {
		t.Errorf("got %d lines for 1,000 lifted limits", len(all))
	}
}
