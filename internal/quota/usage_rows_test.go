package quota

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/limit"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

func describeRows(u report.Usage) (rows []string) {
	for _, c := range u.Clients {
		rows = append(rows, fmt.Sprintf("%s %s pool=%s clients=%d bytes=%d", c.User, c.Application, c.Pool, c.Clients, c.Produce.Bytes))
	}
	return rows
}

func TestUsageGroupsPodsByApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, "quotas: [{client_default: true, produce: 1MB}]\npools: [{name: p, users: [b, c]}]")
		for i := range 800 {
			produceOnce(e, "a", fmt.Sprintf("checkout-7d9f8b6c5-%05d", i), 10)
		}
		produceOnce(e, "a", "billing", 5000)
		produceOnce(e, "b", "checkout-1", 300)
		produceOnce(e, "c", "loader", 200)
		for group, want := range map[report.Grouping][]string{
			report.PerClient:      {"a billing pool= clients=1 bytes=5000", "b checkout-* pool=p clients=1 bytes=300", "c loader pool=p clients=1 bytes=200"},
			report.PerApplication: {"a checkout-* pool= clients=800 bytes=8000", "a billing pool= clients=1 bytes=5000", "b checkout-* pool=p clients=1 bytes=300"},
			report.PerUser:        {"a billing pool= clients=801 bytes=13000", "b checkout-* pool=p clients=1 bytes=300", "c loader pool=p clients=1 bytes=200"},
			report.PerTenant:      {"a billing pool= clients=801 bytes=13000", "b checkout-* pool=p clients=2 bytes=500"},
		} {
			u := e.Usage(time.Now(), report.UsageFilter{Group: group, Limit: 3})
			if diff := cmp.Diff(want, describeRows(u)); diff != "" {
				t.Errorf("by %s: %s", group, diff)
			}
			if l := u.Clients[0].Produce.Limit; l.PerClient != (group != report.PerClient) {
				t.Errorf("by %s: got %+v, want the default quota marked only in a group", group, l)
			}
		}
	})
}

func TestMergedUsageCountsEachClientOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokers := []*Enforcer{newKafka(), newKafka()}
		for i, e := range brokers {
			setPolicy(t, e, "quotas: [{user: a, produce: 1000}]")
			produceOnce(e, "a", "app-0", 100)
			produceOnce(e, "a", fmt.Sprint("app-", i+1), 100+i*100_000) // only the second broker throttles
			produceOnce(e, "b", "calm", 1)
			e.sample(0, false)
			e.shared.sample(0)
		}
		f := report.UsageFilter{Group: report.PerApplication, Throttled: true}
		for _, clusterWide := range []bool{false, true} {
			parts := make([]report.Usage, len(brokers))
			for i, e := range brokers {
				text, err := json.Marshal(e.Usage(time.Now(), f.ForBrokers()))
				if err != nil || json.Unmarshal(text, &parts[i]) != nil {
					t.Fatalf("encode %s: %v", text, err)
				}
			}
			want := parts[1].Clients[0].Produce.Limit.Utilisation
			if clusterWide {
				want += parts[0].Clients[0].Produce.Limit.Utilisation
			}
			u := report.MergeUsage(parts, f, clusterWide)
			if diff := cmp.Diff([]string{"a app-* pool= clients=3 bytes=100400"}, describeRows(u)); diff != "" {
				t.Fatal(diff)
			}
			if s := u.Summary; s.Clients != 4 || s.ThrottledClients != 1 || s.Hashes != nil || u.Clients[0].Hashes != nil {
				t.Errorf("got %+v, want 4 clients, 1 throttled and no hashes", s)
			}
			if l := u.Clients[0].Produce.Limit; l.PerBroker == clusterWide || l.Utilisation != want {
				t.Errorf("cluster-wide %t: got %+v, want a utilization of %g", clusterWide, l, want)
			}
		}
	})
}

func TestUsageNamesTheLimitThatThrottledLongest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, "quotas: [{user: a, produce: 1000}]\ntopics: [{name: t, produce: 10}]")
		c := e.Client("a", "c")
		defer c.Close()
		wait := func(seconds int, m *Mute) {
			for range seconds {
				time.Sleep(time.Second)
				e.shared.sample(e.ticksOf(time.Now()))
			}
			if m != nil {
				m.Done()
			}
		}
		check := func(when, want string) {
			t.Helper()
			got := e.Usage(time.Now(), report.UsageFilter{}).Clients[0]
			if got.Produce.Limit.Scope != want || got.ThrottledBy.Scope != want {
				t.Errorf("%s: got %+v and %+v, want the scope %s", when, got.Produce.Limit, got.ThrottledBy, want)
			}
		}
		wait(6, c.Mute(c.Charge(model.Produce, 100_000, time.Now())))
		wait(2, c.Mute(c.ChargeTopic("t", 1000, time.Now())))
		check("after a shorter mute by the topic rule", report.ScopeQuota)
		wait(8, nil)
		check("when most of the quota's mute has left the window", report.ScopeTopic)
		wait(12, nil)
		if got := e.Usage(time.Now(), report.UsageFilter{}).Clients[0].ThrottledBy; got != nil {
			t.Errorf("after the window: got %+v, want no cause", got)
		}
	})
}

func TestUserTotalsSurviveManyClientIDs(t *testing.T) {
	o := withMaxEntities(2)
	o.UsageMemory = 50 * limit.ClientUsageBytes
	e, reg := newWithUsageMetrics(o)
	for i := range 2000 {
		produceOnce(e, "a", fmt.Sprint(i), 100)
		produceOnce(e, "b", fmt.Sprint(i), 10)
		produceOnce(e, fmt.Sprint("one-off-", i), "c", 1)
	}
	series := scrape(t, reg)
	for user, want := range map[string]float64{"a": 200_000 - 2*100, "b": 20_000, "_other": 2000} { // two of a's clients have a series
		if got := series[clientBytesSeries(user, "_other")]; got != want {
			t.Errorf("user %s: got %g bytes, want %g", user, got, want)
		}
	}
}

func TestUsageByUseKeepsTheBusiestClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, "quotas: [{client_id: app, produce: 1MB}]")
		for i := range 25 {
			produceOnce(e, fmt.Sprintf("user%02d", i), "app", 100)
		}
		produceOnce(e, "flooder", "unlimited", 1_000_000)
		time.Sleep(time.Second)
		e.sample(e.ticksOf(time.Now()), false)
		e.shared.sample(e.ticksOf(time.Now()))

		u := e.Usage(time.Now(), report.UsageFilter{Sort: report.ByUse, Limit: 3})
		got := report.Each(u.Clients, func(c report.ClientUsage) string { return c.User })
		if diff := cmp.Diff([]string{"user00", "user01", "flooder"}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		if got, want := u.Other.Produce.Bytes, int64(23*100); got != want {
			t.Errorf("got %d bytes of the other clients, want %d", got, want)
		}
	})
}
