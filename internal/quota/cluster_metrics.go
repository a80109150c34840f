package quota

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type reporterMetrics struct{ active, fallback, entries prometheus.Gauge }

func newReporterMetrics(reg prometheus.Registerer) *reporterMetrics {
	f := metric.With(reg)
	return &reporterMetrics{
		active: f.Gauge("kaasd_cluster_quota_active_buckets",
			"Token buckets whose use this broker reports to their coordinators."),
		fallback: f.Gauge("kaasd_cluster_quota_fallback_buckets",
			"Token buckets in use that get no share from a coordinator and have an equal part of their quota."),
		entries: f.Gauge("kaasd_cluster_quota_coordinated_shares",
			"Pairs of a cluster-wide quota and a broker for which this broker is the coordinator."),
	}
}
