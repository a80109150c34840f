package quota

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// setUsers gives the users u0 to u(n-1) a produce quota of 1000 B/s.
func setUsers(e *Enforcer, n int) {
	users := make(map[string]model.Limits, n)
	for i := range n {
		users[fmt.Sprint("u", i)] = model.Limits{kafka.ProducerByteRate: 1000}
	}
	e.SetCredentials(users, nil)
}

// produceAs charges a request and announces its throttle, if it has one.
func produceAs(e *Enforcer, user string, bytes int) {
	c := e.Client(user, "")
	if m := c.Mute(c.Charge(model.Produce, bytes, time.Now())); m != nil {
		m.Done()
	}
}

// produceFor runs users at the given byte rates. It needs a synctest bubble.
func produceFor(e *Enforcer, d time.Duration, rates map[string]int) {
	for range d / time.Second {
		for user, rate := range rates {
			produceAs(e, user, rate)
		}
		time.Sleep(time.Second)
		e.sample(e.ticksOf(time.Now()), false)
	}
}

func produceSeries(metric, user string) string {
	return fmt.Sprintf(`kaasd_quota_entity_%s{client_id="",quota="produce",user=%q}`, metric, user)
}

func TestThrottledUserHasSeriesFromFirstThrottle(t *testing.T) {
	inBothModels(t, func(t *testing.T, e *Enforcer) {
		reg := prometheus.NewPedanticRegistry()
		reg.MustRegister(metric.Collector(report.QuotaCollector(e.snapshot)))
		setUsers(e, 10_000)
		for i := range 1000 {
			produceAs(e, fmt.Sprint("u", i), 1)
		}
		scrape(t, reg) // active users take every slot
		produceAs(e, "u9999", 50_000)
		got := scrape(t, reg)
		for name, want := range map[string]float64{
			produceSeries("throttled_requests_total", "u9999"):                                              1,
			produceSeries("bytes_total", "u9999"):                                                           50_000,
			produceSeries("limit_bytes_per_second", "u9999"):                                                1000,
			`kaasd_quota_entity_throttled_requests_total{client_id="_other",quota="produce",user="_other"}`: 0,
			`kaasd_quota_entity_series{state="exported"}`:                                                   500,
			`kaasd_quota_entity_series{state="folded"}`:                                                     9500,
		} {
			if v, ok := got[name]; !ok || v != want {
				t.Errorf("%s = %g (present: %v), want %g", name, v, ok, want)
			}
		}
	})
}

func TestSeriesPriorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, reg := newWithMetrics(withMaxEntities(1))
		setUsers(e, 6)
		for _, step := range []struct {
			name     string
			duration time.Duration
			rates    map[string]int
			want     string
		}{
			{"idle users are taken by name", 0, nil, "u0"},
			{"the busiest replaces an idle one", time.Minute, map[string]int{"u1": 10, "u2": 100}, "u2"},
			{"a new series survives a pause", time.Minute, map[string]int{"u1": 500}, "u2"},
			{"an old series stays against a similar rate", 20 * time.Minute, map[string]int{"u1": 150, "u2": 100}, "u2"},
			{"an old series yields to a much higher rate", time.Minute, map[string]int{"u1": 500, "u2": 100}, "u1"},
			{"near the limit replaces active", time.Minute, map[string]int{"u1": 500, "u3": 900}, "u3"},
			{"throttled replaces near the limit", time.Second, map[string]int{"u3": 900, "u5": 2000}, "u5"},
			{"throttled does not replace throttled", time.Second, map[string]int{"u4": 9000}, "u5"},
			{"the series outlasts the throttle", 10 * time.Minute, map[string]int{"u3": 900}, "u5"},
			{"a current throttle replaces a past one", time.Second, map[string]int{"u4": 2000}, "u4"},
			{"a past throttle expires", 21 * time.Minute, map[string]int{"u1": 1}, "u1"},
		} {
			produceFor(e, step.duration, step.rates)
			if _, ok := scrape(t, reg)[produceSeries("bytes_total", step.want)]; !ok {
				t.Fatalf("%s: %s has no series", step.name, step.want)
			}
		}
	})
}

func TestCountersAreMonotonicAndExactWhileSlotsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, reg := newWithMetrics(withMaxEntities(3))
		setUsers(e, 10)
		r := rand.New(rand.NewPCG(1, 2))
		last := map[string]float64{}
		var charged, reported float64
		for range 200 {
			for range 4 {
				n := r.IntN(1500)
				produceAs(e, fmt.Sprint("u", r.IntN(10)), n)
				charged += float64(n)
			}
			for name, v := range scrape(t, reg) {
				if strings.Contains(name, "_total{") && v < last[name] {
					t.Fatalf("%s fell from %g to %g", name, last[name], v)
				}
				if strings.HasPrefix(name, "kaasd_quota_entity_bytes_total") {
					reported += v - last[name]
				}
				last[name] = v
			}
			if reported != charged {
				t.Fatalf("the series grew by %g bytes, want %g", reported, charged)
			}
			time.Sleep(time.Duration(r.IntN(300)) * time.Second)
		}
	})
}

func TestEntityNamedOtherIsSeparateFromOverflow(t *testing.T) {
	e, reg := newKafkaWithMetrics(withMaxEntities(1))
	setQuota(t, e, "user=_other, client-id=_other", kafka.ProducerByteRate, 1)
	setQuota(t, e, "user=z", kafka.ProducerByteRate, 2)
	got := scrape(t, reg)
	for label, want := range map[string]float64{`\u005fother`: 1, "_other": 2} {
		name := fmt.Sprintf(`kaasd_quota_entity_limit_bytes_per_second{client_id=%q,quota="produce",user=%[1]q}`, label)
		if got[name] != want {
			t.Errorf("%s = %g, want %g", name, got[name], want)
		}
	}
}
