package s3

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
	"kaasd/internal/storage/object"
)

// The values of the operation label.
const (
	opPut    = "put"
	opGet    = "get"
	opList   = "list"
	opDelete = "delete"
)

type metrics struct {
	requests         *prometheus.CounterVec
	duration         *prometheus.HistogramVec
	bytes            *prometheus.CounterVec
	credentialsValid prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	m := &metrics{
		requests: f.CounterVec("kaasd_cluster_store_requests_total", "Requests to the object store.", "operation", "result"),
		duration: f.HistogramVec("kaasd_cluster_store_request_duration_seconds",
			"Time until the object store starts its response.", prometheus.ExponentialBuckets(0.002, 2, 14), "operation"),
		bytes: f.CounterVec("kaasd_cluster_store_bytes_total",
			"Object bytes written to and read from the object store.", "operation"),
		credentialsValid: f.Gauge("kaasd_cluster_store_credentials_last_reload_successful",
			"1 if the last reload of the object store credentials succeeded, otherwise 0."),
	}
	for _, op := range []string{opPut, opGet, opList, opDelete} {
		m.requests.WithLabelValues(op, "ok")
		m.requests.WithLabelValues(op, "error")
	}
	return m
}

func (m *metrics) observe(op string, start time.Time, err error) {
	if op == "" {
		return
	}
	result := "error"
	switch {
	case err == nil, errors.Is(err, errBeyondEnd):
		result = "ok"
	case errors.Is(err, object.ErrNotFound):
		result = "not_found"
	case errors.Is(err, context.Canceled):
		result = "canceled"
	}
	m.requests.WithLabelValues(op, result).Inc()
	m.duration.WithLabelValues(op).Observe(time.Since(start).Seconds())
}
