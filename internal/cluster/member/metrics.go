package member

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/metric"
)

type metrics struct {
	fencings        prometheus.Counter
	evictions       prometheus.Counter
	renewalFailures prometheus.Counter
	loadFailures    prometheus.Counter
	handovers       prometheus.Counter
	loadDuration    prometheus.Histogram
}

func newMetrics(m *Member, reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	gauge := func(name, help string, value func() int) {
		f.GaugeFunc(name, help, func() float64 { return float64(value()) })
	}
	gauge("kaasd_cluster_brokers", "Live brokers.", func() int { return len(m.Brokers()) })
	f.BoolFunc("kaasd_cluster_serving", "1 if this broker is registered and its lease is valid.", m.Serving)
	f.BoolFunc("kaasd_cluster_controller", "1 if this broker is the controller.",
		func() bool { return m.Serving() && m.Controller().Leader == m.Self() })
	gauge("kaasd_cluster_owned_logs", "Partitions and coordinator logs that this broker leads.", func() int { return m.countLedBy(m.Self()) })
	gauge("kaasd_cluster_leaderless_logs", "Partitions and coordinator logs without a leader.", func() int { return m.countLedBy(cluster.NoBroker) })
	return &metrics{
		fencings:        f.Counter("kaasd_cluster_fencings_total", "Times this broker lost its registration and dropped its logs."),
		evictions:       f.Counter("kaasd_cluster_evictions_total", "Crashed brokers whose registration this broker ended before their lease expired."),
		renewalFailures: f.Counter("kaasd_cluster_lease_renewal_failures_total", "Failed attempts to renew the lease."),
		loadFailures:    f.Counter("kaasd_cluster_log_load_failures_total", "Failed attempts to load an assigned log."),
		handovers:       f.Counter("kaasd_cluster_handovers_total", "Logs that this broker released and handed over."),
		loadDuration: f.Histogram("kaasd_cluster_log_load_duration_seconds",
			"Time from the assignment of a log until it is served.", prometheus.DefBuckets),
	}
}

func (m *Member) countLedBy(leader kafka.BrokerID) (logs int) {
	for _, t := range m.opts.Catalog.Topics() {
		for p := range t.Partitions {
			if m.Assignment(t.ID, p).Leader == leader {
				logs++
			}
		}
	}
	return logs
}
