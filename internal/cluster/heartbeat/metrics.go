package heartbeat

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

func (m *Monitor) registerMetrics(reg prometheus.Registerer) {
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "kaasd_cluster_heartbeat_age_seconds",
		Help: "Time since the heartbeat that etcd and the bucket share last advanced.",
	}, func() float64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return time.Since(m.advanced).Seconds()
	})
}
