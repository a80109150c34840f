package report

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
	"kaasd/internal/metric/series"
)

// producedBytes returns kaasd_quota_shared_bytes_total for produce, by pool.
func producedBytes(t *testing.T, reg prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	byPool := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "kaasd_quota_shared_bytes_total" && m.Label[0].GetValue() == "produce" {
				byPool[m.Label[1].GetValue()] = m.Counter.GetValue()
			}
		}
	}
	return byPool
}

func TestPoolsCompeteForSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pools := make([]PoolStatus, 3)
		a, b, c := &pools[0].Produce, &pools[1].Produce, &pools[2].Produce
		pools[0].Name, pools[1].Name, pools[2].Name = "a", "b", "c"
		reg := metric.NewRegistry()
		reg.MustRegister(metric.Collector(NewPolicyCollector(func(time.Time) PolicyStatus { return PolicyStatus{Pools: pools} },
			func(time.Time) []Excess { return nil }, 1)))
		for _, step := range []struct {
			name   string
			change func()
			want   map[string]float64
		}{
			{"the busiest", func() { a.Bytes, b.Bytes, c.Bytes, b.Rate = 1, 20, 300, 100 }, map[string]float64{"b": 20, "_other": 301}},
			{"a slightly busier one", func() { a.Rate = 150 }, map[string]float64{"b": 20, "_other": 301}},
			{"a throttled one", func() { b.Bytes, c.Bytes, c.ThrottledRequests = 25, 700, 1 }, map[string]float64{"c": 400, "_other": 306}},
			{"long after the throttle", func() { time.Sleep(series.Hold) }, map[string]float64{"a": 0, "_other": 306}},
			{"a pool that is defined again", func() { c.Bytes = 4 }, map[string]float64{"a": 0, "_other": 310}},
		} {
			step.change()
			if got := producedBytes(t, reg); !maps.Equal(got, step.want) {
				t.Errorf("%s: got %v, want %v", step.name, got, step.want)
			}
		}
	})
}
