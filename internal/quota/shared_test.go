package quota

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

func TestReloadKeepsDebtAndReachesMutes(t *testing.T) {
	const pool, topic, total = "pools: [{name: p, users: [a], produce: 1000}]", "topics: [{name: t, produce: 1000}]", "broker: {produce: 1000}"
	for _, text := range []string{pool, topic, total} {
		for next, want := range map[string]time.Duration{
			text:                                     10 * time.Second,
			strings.Replace(text, "1000", "5000", 1): 2 * time.Second,
			strings.Replace(text, "1000", "1000, mode: observe", 1): 0,
			text + "\nexempt: {users: [a]}":                         0,
			"topics: [{name: other, produce: 1}]":                   0,
		} {
			synctest.Test(t, func(t *testing.T) {
				e := newEnforcer()
				setPolicy(t, e, text)
				c := e.Client("a", "")
				_, throttle := transfer(c, model.Produce, "t", 11_000)
				m := c.Mute(throttle)
				setPolicy(t, e, next)
				<-m.Changed()
				time.Sleep(time.Millisecond)
				e.shared.rebalance()
				_, throttle = transfer(c, model.Produce, "t", 0)
				for _, got := range []time.Duration{m.Remaining(time.Now()), time.Duration(throttle.Millis()) * time.Millisecond} {
					if got.Round(10*time.Millisecond) != want {
						t.Errorf("%q to %q: wait = %v, want %v", text, next, got, want)
					}
				}
			})
		}
	}
}

func TestAllMatchingTopicRulesApply(t *testing.T) {
	e := newEnforcer()
	setPolicy(t, e, "topics: [{name: ab, produce: 1}, {name: ab*, produce: 1}, {name: a*, produce: 1}, {name: ac*, produce: 1}, {name: b, fetch: 1}]")
	for topic, want := range map[string][]string{"a": {"a*"}, "ab": {"a*", "ab*", "ab"}, "abc": {"a*", "ab*"}, "ac": {"a*", "ac*"}, "b": nil} {
		var got []string
		for _, l := range e.Client("u", "").topicLimits(model.Produce, topic) {
			got = append(got, l.name)
		}
		if !cmp.Equal(got, want) {
			t.Errorf("rules of %s = %v, want %v", topic, got, want)
		}
	}
}

func TestPoolCountsConnectionsAcrossReloads(t *testing.T) {
	e := newEnforcer()
	first, second := e.Client("a", "x"), e.Client("b", "x")
	check := func(when, user, clientID string, want bool) {
		t.Helper()
		c := e.Client(user, clientID)
		defer c.Close()
		if err := c.CountRequest(); (err == nil) != want {
			t.Errorf("%s: error = %v, want admitted = %v", when, err, want)
		}
	}
	setPolicy(t, e, "pools: [{name: p, users: [a, b], client_ids: [x*], max_connections: 1, mode: observe}]")
	check("observed", "a", "x", true)
	setPolicy(t, e, "pools: [{name: p, users: [a, b], client_ids: [x*], max_connections: 2}]")
	check("full", "a", "x2", false)
	check("other client ID", "a", "y", true)
	check("other user", "c", "x", true)
	first.Close()
	check("after a close", "a", "x", true)
	second.Close()
	if p := e.PolicyStatus(time.Now()).Pools[0]; p.Connections != 0 || p.RejectedConnections != 1 {
		t.Errorf("%d connections and %d rejected, want 0 and 1", p.Connections, p.RejectedConnections)
	}
}

func TestReconnectingDoesNotEvadeSharedLimits(t *testing.T) {
	for _, text := range []string{"pools: [{name: p, users: [a], produce: 1}]", "topics: [{name: t, produce: 1}]", "broker: {produce: 1}"} {
		e, served := newEnforcer(), 0
		setPolicy(t, e, text)
		for range 100 {
			c := e.Client("a", "")
			if c.Join(model.Produce, 1000, time.Now()) == nil && c.JoinTopic("t", 1000, time.Now()) == nil {
				transfer(c, model.Produce, "t", 1000)
				served++
			}
			c.Close()
		}
		if served != bucket.MaxJoin+1 {
			t.Errorf("%s: served %d connections, want %d", text, served, bucket.MaxJoin+1)
		}
	}
}

func TestPolicyQuotasHaveLowestPrecedence(t *testing.T) {
	inBothModels(t, func(t *testing.T, e *Enforcer) {
		c := e.Client("a", "")
		check := func(want string) {
			t.Helper()
			r := e.Resolve("a", "")[model.Produce]
			hidden := report.Each(r.Hidden, func(v report.Value) string { return fmt.Sprintf("{%g %s %s}", v.Limit, v.Level, v.Source) })
			if got := fmt.Sprintf("%g %g %s %v", limitOf(c, model.Produce), limitOf(c, model.Fetch), r.Source, hidden); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		setPolicy(t, e, "quotas: [{user: a, produce: 1, fetch: 9}]")
		check("1 9 policy []")
		e.SetCredentials(map[string]model.Limits{"a": {kafka.ProducerByteRate: 2}}, nil)
		check("2 9 base [{1 user policy}]")
		setQuota(t, e, "user=a", kafka.ProducerByteRate, 3)
		check("3 9 override [{2 user base} {1 user policy}]")
	})
}

func TestPolicyIPQuotaOutlivesOverride(t *testing.T) {
	e := newKafka()
	setPolicy(t, e, "quotas: [{ip: 192.0.2.1, connection: 5}]")
	setQuota(t, e, "ip=192.0.2.1", kafka.ConnectionCreationRate, 7)
	setQuota(t, e, "ip=192.0.2.1", kafka.ConnectionCreationRate, 0)
	if r, _ := e.ResolveAddress("192.0.2.1"); r[0].Source != report.SourcePolicy || *r[0].Limit != 5 {
		t.Errorf("got %+v, want the policy's limit of 5", r)
	}
	if err := alter(e, parts("ip=192.0.2.1"), remove(kafka.ConnectionCreationRate)).Err; err == nil || !strings.Contains(err.Message, "policy file") {
		t.Errorf("removal: got %v, want an error that names the policy file", err)
	}
	if setPolicy(t, e, ""); len(e.aliases) > 0 {
		t.Errorf("aliases = %v, want none", e.aliases)
	}
}

// withThousandPools returns an Enforcer whose limits are all too high to reach.
func withThousandPools(t testing.TB) *Enforcer {
	const rates = "produce: 100TB, fetch: 100TB"
	lines := []string{"broker: {" + rates + "}", "topics: [{name: t*, " + rates + "}]", "pools:"}
	for i := range 1000 {
		lines = append(lines, fmt.Sprintf("- {name: p%d, users: [%[1]d], %s}", i, rates))
	}
	e := newEnforcer()
	setPolicy(t, e, strings.Join(lines, "\n"))
	return e
}

func TestSharedChargesAllocateNothing(t *testing.T) {
	c := withThousandPools(t).Client("999", "")
	for k := range model.Kind(model.Directions) {
		if n := testing.AllocsPerRun(100, func() { transfer(c, k, "topic", 16<<10) }); n != 0 {
			t.Errorf("%s: %v allocations, want 0", k, n)
		}
	}
}

func BenchmarkSharedCharge(b *testing.B) {
	for k := range model.Kind(model.Directions) {
		b.Run(k.String(), func(b *testing.B) {
			c := withThousandPools(b).Client("999", "")
			for b.Loop() {
				transfer(c, k, "topic", 16<<10)
			}
		})
	}
}
