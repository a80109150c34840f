package coordinator

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// RegisterMetrics exports the number of shards, with kind as the coordinator label.
func (s *Set[C]) RegisterMetrics(reg prometheus.Registerer, kind string) {
	gauge := func(state string, count func() int) {
		promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
			Name: "kaasd_cluster_coordinator_shards", Help: "Coordinator shards that this broker owns.",
			ConstLabels: prometheus.Labels{"coordinator": kind, "state": state},
		}, func() float64 { return float64(count()) })
	}
	gauge("active", func() int { return len(s.Loaded()) })
	gauge("loading", func() int {
		_, loading := s.list()
		return loading
	})
}
