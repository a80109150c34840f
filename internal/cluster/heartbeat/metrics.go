package heartbeat

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

func (m *Monitor) registerMetrics(reg prometheus.Registerer) {
	metric.With(reg).GaugeFunc("kaasd_cluster_heartbeat_age_seconds", "Time since the heartbeat that etcd and the bucket share last advanced.", func() float64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return time.Since(m.advanced).Seconds()
	})
}
