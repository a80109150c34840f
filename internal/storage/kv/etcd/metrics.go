package etcd

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kaasd/internal/metric"
	"kaasd/internal/storage/kv"
)

// operation is the metric label of a call.
type operation string

const (
	opRead    operation = "read"
	opWrite   operation = "write"
	opList    operation = "list"
	opGrant   operation = "grant"
	opRenew   operation = "renew"
	opRevoke  operation = "revoke"
	opStatus  operation = "status"
	opCompact operation = "compact"
)

type metrics struct {
	requests          *prometheus.CounterVec
	duration          *prometheus.HistogramVec
	up                *prometheus.GaugeVec
	size, used, quota *prometheus.GaugeVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	m := &metrics{
		requests: f.CounterVec("kaasd_cluster_etcd_requests_total", "Requests to etcd members.", "operation", "result"),
		duration: f.HistogramVec("kaasd_cluster_etcd_request_duration_seconds",
			"Duration of requests to etcd members.", prometheus.ExponentialBuckets(0.0005, 2, 14), "operation"),
		up: f.GaugeVec("kaasd_cluster_etcd_member_up", "1 if the etcd member served the last request, otherwise 0.", "member"),
		size: f.GaugeVec("kaasd_cluster_etcd_size_bytes",
			"Size of the etcd member's database file, including free pages.", "member"),
		used: f.GaugeVec("kaasd_cluster_etcd_used_bytes",
			"Part of the etcd member's database file that holds keys and history.", "member"),
		quota: f.GaugeVec("kaasd_cluster_etcd_quota_bytes",
			"Size of the etcd member's database file at which all writes stop.", "member"),
	}
	for _, op := range []operation{opRead, opWrite, opList, opGrant, opRenew, opRevoke, opStatus, opCompact} {
		m.requests.WithLabelValues(string(op), "ok")
		m.requests.WithLabelValues(string(op), "error")
	}
	return m
}

func (m *metrics) observe(op operation, start time.Time, err error) {
	result := "ok"
	if err != nil && !errors.Is(err, kv.ErrLeaseExpired) {
		result = "error"
	}
	m.requests.WithLabelValues(string(op), result).Inc()
	m.duration.WithLabelValues(string(op)).Observe(time.Since(start).Seconds())
}

func (m *metrics) setUp(url string, up bool) {
	m.up.WithLabelValues(url).Set(metric.Bool(up))
}

// setSpace removes the member's series if status is nil.
func (m *metrics) setSpace(url string, status *pb.StatusResponse) {
	for gauge, value := range map[*prometheus.GaugeVec]int64{m.size: status.GetDbSize(), m.used: status.GetDbSizeInUse(), m.quota: status.GetDbSizeQuota()} {
		if value > 0 {
			gauge.WithLabelValues(url).Set(float64(value))
		} else {
			gauge.DeleteLabelValues(url)
		}
	}
}
