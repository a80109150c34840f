package retry

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	retries *prometheus.CounterVec
	paced   *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := promauto.With(reg)
	return metrics{
		retries: f.NewCounterVec(prometheus.CounterOpts{
			Name: "kaasd_cluster_store_retries_total", Help: "Requests to the object store that repeat a failed or slow one.",
		}, []string{"operation"}),
		paced: f.NewCounterVec(prometheus.CounterOpts{
			Name: "kaasd_cluster_store_background_delay_seconds_total", Help: "Time for which background requests were held back because the object store rejected earlier ones.",
		}, []string{"operation"}),
	}
}
