package member

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
)

type metrics struct {
	fencings        prometheus.Counter
	renewalFailures prometheus.Counter
	loadFailures    prometheus.Counter
	handovers       prometheus.Counter
	loadDuration    prometheus.Histogram
}

func newMetrics(m *Member, reg prometheus.Registerer) *metrics {
	factory := promauto.With(reg)
	gauge := func(name, help string, value func() int) {
		factory.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	counter := func(name, help string) prometheus.Counter {
		return factory.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	gauge("kaasd_cluster_brokers", "Live brokers.", func() int { return len(m.Brokers()) })
	gauge("kaasd_cluster_serving", "1 if this broker is registered and its lease is valid.", func() int { return oneIf(m.Serving()) })
	gauge("kaasd_cluster_controller", "1 if this broker is the controller.", func() int { return oneIf(m.Serving() && m.Controller().Leader == m.Self()) })
	gauge("kaasd_cluster_owned_logs", "Partitions and coordinator logs that this broker leads.", func() int { return m.countLedBy(m.Self()) })
	gauge("kaasd_cluster_leaderless_logs", "Partitions and coordinator logs without a leader.", func() int { return m.countLedBy(cluster.NoBroker) })
	return &metrics{
		fencings:        counter("kaasd_cluster_fencings_total", "Times this broker lost its registration and dropped its logs."),
		renewalFailures: counter("kaasd_cluster_lease_renewal_failures_total", "Failed attempts to renew the lease."),
		loadFailures:    counter("kaasd_cluster_log_load_failures_total", "Failed attempts to load an assigned log."),
		handovers:       counter("kaasd_cluster_handovers_total", "Logs that this broker released and handed over."),
		loadDuration: factory.NewHistogram(prometheus.HistogramOpts{
			Name: "kaasd_cluster_log_load_duration_seconds", Help: "Time from the assignment of a log until it is served.",
		}),
	}
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func (m *Member) countLedBy(leader kafka.BrokerID) (logs int) {
	for _, t := range m.opts.Catalog.Topics() {
		for p := range t.Partitions {
			logs += oneIf(m.Assignment(t.ID, p).Leader == leader)
		}
	}
	return logs
}
