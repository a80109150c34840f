package quota

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// Each request goes to a broker that observes a quota and to one that enforces it. The clients of the
// second wait out each debt. What they wait for must be what the first has counted.
func TestExcessIsWhatTheEnforcedQuotaDelays(t *testing.T) {
	for seed := range soak.Runs(40, 2000) {
		r := rand.New(rand.NewPCG(seed, 11))
		newModel := []func() *Enforcer{newEnforcer, newKafka}[r.IntN(2)]
		k := model.Kind(r.IntN(model.Directions))
		rate := 1000 + r.IntN(1e6)
		entry := fmt.Sprintf("quotas: [{user: a, %s: %d%s", k, rate, []string{"", ", burst: 100ms", ", burst: 60s"}[r.IntN(3)])
		observing, enforcing := newModel(), newModel()
		setPolicy(t, observing, entry+", mode: observe}]")
		setPolicy(t, enforcing, entry+"}]")
		observed := []*Client{observing.Client("a", "x"), observing.Client("a", "y")}
		enforced := []*Client{enforcing.Client("a", "x"), enforcing.Client("a", "y")}
		const requests = 300
		now, waited := time.Now(), time.Duration(0)
		for range requests {
			now = now.Add(time.Duration(r.ExpFloat64() * float64(time.Second)))
			i, size := r.IntN(2), 1+r.IntN(3*rate)
			var throttle bucket.Throttle
			if k == model.Fetch {
				g := observed[i].Take(k, size, now)
				if g.Bytes != size || g.Throttle.Muted() {
					t.Fatalf("seed %d: an observed quota granted %d of %d bytes", seed, g.Bytes, size)
				}
				throttle = g.Settle(size, now)
			} else {
				throttle = observed[i].Charge(k, size, now)
			}
			if throttle.Muted() || observed[i].Join(k, size, now) != nil {
				t.Fatalf("seed %d: an observed quota throttled", seed)
			}
			enforced[i].Charge(k, size, now.Add(waited))
			waited += bucket.ToDuration(max(enforced[i].bucket(k).EmptyAt()-enforcing.ticksOf(now.Add(waited)), 0))
		}
		got := observed[0].record.Bytes[k].Excess() + observed[1].record.Bytes[k].Excess()
		want := waited.Seconds() * float64(rate)
		if math.Abs(float64(got)-want) > requests || got != observed[0].observed[k].Load().traffic.Excess() { // a byte of rounding each
			t.Errorf("seed %d, %s: got an excess of %d bytes, want %.0f", seed, entry, got, want)
		}
	}
}

func TestObservedQuotaHidesNoEnforcedOne(t *testing.T) {
	e := newKafka()
	setPolicy(t, e, `quotas:
- {user_default: true, produce: 5000}
- {user_default: true, produce: 500, mode: observe}
- {user: b, produce: 2000}
- {user: c, produce: 300, mode: observe}
- {user: d, produce: 4000}`)
	e.SetCredentials(map[string]model.Limits{"c": {kafka.ProducerByteRate: 3000}}, map[string]*tenant.Rates{
		"a": {Produce: 100, Observe: true}, "b": {Produce: 200, Observe: true},
	})
	for user, want := range map[string][2]float64{
		"a": {5000, 100}, "b": {2000, 200}, "c": {3000, 300}, "other": {5000, 500},
		"d": {4000, 0}, // the default would not apply to it
	} {
		c := e.Client(user, "")
		if got := [2]float64{limitOf(c, model.Produce), observedRate(c, model.Produce)}; got != want {
			t.Errorf("%s: got enforced and observed rates %v, want %v", user, got, want)
		}
	}
	if got := described(t, e, filter("user=a", false)); got != "" {
		t.Errorf("described %q, want nothing", got)
	}
}

// observedRate returns the rate of the client's observed quota, or 0.
func observedRate(c *Client, k model.Kind) float64 {
	c.bucket(k)
	if l := c.observed[k].Load(); l != nil {
		return l.bucket.Rate()
	}
	return 0
}

func TestOverrideTakesNothingFromAnObservedQuota(t *testing.T) {
	inBothModels(t, func(t *testing.T, e *Enforcer) {
		e.SetCredentials(nil, map[string]*tenant.Rates{"a": {Produce: 100, Fetch: 200, Observe: true, Burst: time.Hour}})
		setQuota(t, e, "user=a", kafka.ProducerByteRate, 1000)
		c := e.Client("a", "")
		if produce, fetch := limitOf(c, model.Produce), limitOf(c, model.Fetch); produce != 1000 || fetch != 0 {
			t.Errorf("got limits %g and %g, want 1000 and none", produce, fetch)
		}
		if got, want := c.bucket(model.Produce).Burst(), e.model.Rules[model.Produce].Burst; got != want {
			t.Errorf("got a burst of %v, want %v", got, want)
		}
	})
}

func TestBurstComesWithItsRate(t *testing.T) {
	inBothModels(t, func(t *testing.T, e *Enforcer) {
		c, ofModel := e.Client("a", ""), e.model.Rules[model.Produce].Burst
		check := func(when string, produce, fetch time.Duration) {
			t.Helper()
			if p, f := c.bucket(model.Produce).Burst(), c.bucket(model.Fetch).Burst(); p != produce || f != fetch {
				t.Errorf("%s: got bursts of %v and %v, want %v and %v", when, p, f, produce, fetch)
			}
		}
		setPolicy(t, e, "quotas: [{user: a, produce: 1000, fetch: 1000, burst: 30s}]")
		check("with the policy", 30*time.Second, 30*time.Second)
		users := map[string]model.Limits{"a": {kafka.ProducerByteRate: 2000}}
		e.SetCredentials(users, nil)
		check("with both files", ofModel, 30*time.Second)
		e.SetCredentials(users, map[string]*tenant.Rates{"a": {Produce: 2000, Burst: time.Minute}})
		check("after a change of only the burst", time.Minute, 30*time.Second)

		later := time.Now().Add(time.Hour)
		if c.Charge(model.Produce, 119_000, later).Muted() {
			t.Error("throttled within the burst")
		}
		later = later.Add(time.Hour)
		setQuotaAt(t, e, later, "user=a", kafka.ProducerByteRate, 4000)
		check("after a raise", time.Minute, 30*time.Second)
		setQuotaAt(t, e, later, "user=a", kafka.ProducerByteRate, 1999)
		if !c.Charge(model.Produce, 30_000, later).Muted() {
			t.Error("a lower override did not take effect at once")
		}
	})
}

func TestExcessSeriesAreBoundedAndLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withMaxEntities(1)
		o.ClientMemory = 8 * limit.QuotaClientBytes
		reg := prometheus.NewPedanticRegistry()
		e := New(model.Kafka(model.DefaultWindows()), o, zap.NewNop(), reg)
		setPolicy(t, e, "quotas: [{user_default: true, produce: 100, mode: observe}, {client_id: own, fetch: 1}]")
		excess := func() (series map[string]float64, sum float64) {
			series = scrape(t, reg)
			maps.DeleteFunc(series, func(name string, _ float64) bool { return !strings.Contains(name, "observed_excess_bytes") })
			for _, v := range series {
				sum += v
			}
			return series, sum
		}
		produceOnce(e, "a", "", 1500)
		series, _ := excess()
		checkSeries(t, series, `kaasd_quota_observed_excess_bytes_total{direction="produce",name="user a",scope="quota"} 500`)
		for i := range 20 {
			produceOnce(e, fmt.Sprint("u", i), "", 1500)
		}
		// Seven more users get a token bucket, and thirteen share one.
		if series, sum := excess(); len(series) != 3 || sum != 8*500+13*1500-1000 || len(e.observer.limits) != 9 {
			t.Errorf("got %d token buckets and %v", len(e.observer.limits), series)
		}
		c := e.Client("a", "")
		time.Sleep(2 * time.Minute)
		e.sampleObserved(e.ticksOf(time.Now()))
		if n := len(e.observer.limits); n != 0 {
			t.Errorf("%d idle token buckets are left", n)
		}
		c.Charge(model.Produce, 1700, time.Now())
		if series, _ := excess(); series[`kaasd_quota_observed_excess_bytes_total{direction="produce",name="user a",scope="quota"}`] != 700 {
			t.Errorf("after an eviction, got %v", series)
		}
	})
}

func TestReportsShowAnObservedQuota(t *testing.T) {
	simulateKind(t, model.Produce, newEnforcer, "quotas: [{user: a, RATE: 10kB, mode: observe}, {user: a, RATE: 1MB}]", func(s *simulation) {
		s.start("a", 1, 3000, 100*time.Millisecond)
		time.Sleep(time.Minute + time.Millisecond)
		row := s.e.Usage(time.Now(), report.UsageFilter{}).Clients[0].Produce
		s.within(2, "excess", row.ExcessRate, 20_000)
		s.within(2, "use", row.Observed.Utilisation, 3)
		if row.Limit.Limit != 1e6 || row.Observed.Mode != policy.ModeObserve || row.Observed.Scope != report.ScopeQuota || row.ThrottledRequests > 0 {
			s.Errorf("got %+v with the limit %+v", row, row.Limit)
		}
		if shared := s.e.ResolveShared("a", "").Shared; len(shared) != 1 || shared[0].Limit != 10_000 || shared[0].Level != "user" {
			s.Errorf("resolved %+v", shared)
		}
	})
}

func TestObservedQuotaIsOneBudgetInClusterScope(t *testing.T) {
	simulateCluster(t, 3, "quotas: [{user: a, RATE: 300kB, mode: observe}]", func(c *simulatedCluster) {
		excess := func() (sum float64) {
			for _, b := range c.brokers {
				for _, x := range b.e.scrapeExcess(time.Now()) {
					sum += float64(x.Bytes)
				}
			}
			return sum
		}
		c.brokers[0].start("a", 1, 2000, 10*time.Millisecond)
		time.Sleep(time.Minute)
		if got := excess(); got > 0 {
			c.Errorf("two thirds of the budget on one broker had an excess of %g", got)
		}
		c.brokers[1].start("a", 1, 4000, 10*time.Millisecond)
		time.Sleep(time.Minute)
		before := excess()
		time.Sleep(time.Minute)
		c.within(3, "excess", (excess()-before)/60, 300_000)
	})
}
