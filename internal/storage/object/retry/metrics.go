package retry

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type metrics struct {
	retries *prometheus.CounterVec
	paced   *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := metric.With(reg)
	return metrics{
		retries: f.CounterVec("kaasd_cluster_store_retries_total",
			"Requests to the object store that repeat a failed or slow one.", "operation"),
		paced: f.CounterVec("kaasd_cluster_store_background_delay_seconds_total",
			"Time for which background requests were held back because the object store rejected earlier ones.", "operation"),
	}
}
