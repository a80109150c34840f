package quota

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type reporterMetrics struct{ active, fallback, entries prometheus.Gauge }

func newReporterMetrics(reg prometheus.Registerer) *reporterMetrics {
	f := promauto.With(reg)
	return &reporterMetrics{
		active: f.NewGauge(prometheus.GaugeOpts{
			Name: "kaasd_cluster_quota_active_buckets",
			Help: "Token buckets whose use this broker reports to their coordinators.",
		}),
		fallback: f.NewGauge(prometheus.GaugeOpts{
			Name: "kaasd_cluster_quota_fallback_buckets",
			Help: "Token buckets in use that get no share from a coordinator and have an equal part of their budget.",
		}),
		entries: f.NewGauge(prometheus.GaugeOpts{
			Name: "kaasd_cluster_quota_coordinated_shares",
			Help: "Pairs of a budget and a broker for which this broker is the coordinator.",
		}),
	}
}
