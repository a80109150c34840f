package peer

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	return &metrics{
		requests: f.NewCounterVec(prometheus.CounterOpts{
			Name: "kaasd_cluster_peer_requests_total",
			Help: "Calls to other brokers, by method and result: ok, error or unavailable.",
		}, []string{"method", "result"}),
		duration: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "kaasd_cluster_peer_request_duration_seconds",
			Help:    "Duration of calls to other brokers, by method.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
		}, []string{"method"}),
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
