package quota

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/limit"
	"kaasd/internal/metric"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/test/soak"
)

func newWithUsageMetrics(o Options) (*Enforcer, *prometheus.Registry) {
	e, reg := newWithMetrics(o)
	reg.MustRegister(metric.Collector(report.UsageCollector(e.scrapeUsage)))
	return e, reg
}

func produceOnce(e *Enforcer, user, clientID string, bytes int) {
	c := e.Client(user, clientID)
	defer c.Close()
	if m := c.Mute(c.Charge(model.Produce, bytes, time.Now())); m != nil {
		m.Done()
	}
}

func clientBytesSeries(user, clientID string) string {
	return fmt.Sprintf(`kaasd_client_bytes_total{client_id=%q,direction="produce",user=%q}`, clientID, user)
}

func TestHeavyClientStaysVisibleAmongOneOffIDs(t *testing.T) {
	const capacity = 100
	ids := 20_000
	if soak.On {
		ids = 1_000_000
	}
	o := withMaxEntities(5)
	o.UsageMemory, o.PeakMemory = capacity*limit.ClientUsageBytes, capacity*3000
	e, reg := newWithUsageMetrics(o)
	for i := range ids {
		produceOnce(e, "u", fmt.Sprint(i), 100)
		if i%1000 == 999 {
			scrape(t, reg)
			produceOnce(e, "u", "heavy", 100_000)
		}
	}
	half := int64(ids * 100)
	u := e.Usage(time.Now(), report.UsageFilter{Limit: 1})
	if c := u.Clients[0]; c.ClientID != "heavy" || c.Produce.Bytes != half || u.Other.Produce.Bytes != half {
		t.Errorf("got %+v, want %d bytes each for heavy and other", u, half)
	}
	if peaks := len(summaryOf(e).ClientIDs); u.Summary.Clients > capacity || peaks > capacity+1 {
		t.Errorf("%d clients and %d peaks, want about %d at most", u.Summary.Clients, peaks, capacity)
	}
	series, sum := scrape(t, reg), 0.0
	for name, v := range series {
		if strings.HasPrefix(name, "kaasd_client_bytes_total") {
			sum += v
		}
	}
	// One client lost its series, with 100 bytes, to the heavy one.
	if got := series[clientBytesSeries("u", "heavy")]; got != float64(half) || sum != float64(2*half-100) {
		t.Errorf("heavy = %g and sum = %g, want %d and %d", got, sum, half, 2*half-100)
	}
}

func TestClientSeriesPreferThrottledThenNearLimitThenBusiest(t *testing.T) {
	order := []string{"throttled", "near", "busy", "idle"}
	for slots := range len(order) {
		synctest.Test(t, func(t *testing.T) {
			e, reg := newWithUsageMetrics(withMaxEntities(slots))
			setPolicy(t, e, "quotas: [{user: throttled, produce: 1}, {user: near, produce: 100}, {user: busy, produce: 1GB}, {user: idle, produce: 1}]")
			for i, bytes := range []int{10, 90, 1e6, 0} {
				produceOnce(e, order[i], "c", bytes)
			}
			e.sample(0, false)
			e.shared.sample(0)
			series := scrape(t, reg)
			for i, user := range order {
				if _, got := series[clientBytesSeries(user, "c")]; got != (i < slots) {
					t.Errorf("%d slots: %s has a series = %v", slots, user, got)
				}
			}
			if got, want := series["kaasd_quota_folded_entities_at_limit{}"], float64(max(2-slots, 0)); got != want {
				t.Errorf("%d slots: folded at their limit = %g, want %g", slots, got, want)
			}
		})
	}
}

func TestThrottledShareIsSteadyDuringLongMutes(t *testing.T) {
	simulate(t, "quotas: [{user: a, RATE: 200KiB}]\npools: [{name: p, users: [a], RATE: 1GB}]", func(s *simulation) {
		w := s.start("a", 1, 4<<20, time.Millisecond)
		for range 10 {
			time.Sleep(3 * time.Second)
			c := s.e.Usage(time.Now(), report.UsageFilter{Throttled: true}).Clients[0]
			s.within(1, "share of the client", c.ThrottledShare, 1)
			s.within(1, "share of the quota", s.e.Status(time.Now(), report.StatusFilter{})[0].Quotas[s.kind.String()].ThrottledShare, 1)
			if l := []report.ClientTraffic{c.Produce, c.Fetch}[s.kind].Limit; l.Scope != report.ScopeQuota || l.Source != report.SourcePolicy {
				s.Errorf("binding limit = %+v, want the quota", l)
			}
		}
		w.stop()
		time.Sleep(time.Minute)
		if c := s.e.Usage(time.Now(), report.UsageFilter{}).Clients[0]; c.ThrottledShare != 0 || c.ThrottledRequests != w.throttles.Load() || c.LastThrottledAt == nil {
			s.Errorf("after stopping: got %+v, want only the totals", c.Throttling)
		}
	})
}

func TestPeaksAreOneMinuteRatesOfAMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnforcer()
		run := func(clientID string, seconds, rate int) {
			for range seconds {
				produceOnce(e, "u", clientID, rate)
				time.Sleep(time.Second)
				e.shared.sample(e.ticksOf(time.Now()))
			}
		}
		check := func(when string, want float64) {
			t.Helper()
			if got := summaryOf(e).Users[0].Produce; math.Abs(got/want-1) > 0.03 {
				t.Errorf("%s: peak = %g, want %g", when, got, want)
			}
		}
		run("a", 60, 1000)
		check("after a minute", 635)
		run("a", 300, 1000)
		run("b", 41, 3000)
		check("after a short burst of another client ID", 2000)
		run("b", 600, 0)
		time.Sleep(31 * 24 * time.Hour)
		run("a", 360, 500)
		check("after 31 days", 2000)
		time.Sleep(24 * time.Hour)
		check("after 32 days", 500)
		e.shared.sample(e.ticksOf(time.Now()))
		if s := e.Usage(time.Now(), report.UsageFilter{}).Summary; s.Clients != 0 {
			t.Errorf("%d clients after quota.idle, want none", s.Clients)
		}
	})
}

func TestPeakIsMarkedIfItsMuteBeginsAfterASample(t *testing.T) {
	e := newKafka()
	setQuota(t, e, "user=u", "producer_byte_rate", 10)
	c := e.Client("u", "a")
	defer c.Close()
	throttle := c.Charge(model.Produce, 1000, time.Now())
	e.shared.sample(e.ticksOf(time.Now()))
	c.Mute(throttle).Done()
	if got := summaryOf(e).Users[0]; !got.Throttled {
		t.Errorf("got %+v, want it marked as throttled", got)
	}
}
