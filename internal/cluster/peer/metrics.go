package peer

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type metrics struct {
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	return &metrics{
		requests: f.CounterVec("kaasd_cluster_peer_requests_total",
			"Calls to other brokers, by method and result: ok, error or unavailable.", "method", "result"),
		duration: f.HistogramVec("kaasd_cluster_peer_request_duration_seconds",
			"Duration of calls to other brokers, by method.", prometheus.ExponentialBuckets(0.001, 4, 8), "method"),
	}
}

func (m *metrics) observe(method string, err error, elapsed time.Duration) {
	result := "ok"
	if errors.Is(err, ErrUnavailable) {
		result = "unavailable"
	} else if err != nil {
		result = "error"
	}
	m.requests.WithLabelValues(method, result).Inc()
	m.duration.WithLabelValues(method).Observe(elapsed.Seconds())
}
