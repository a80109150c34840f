package kube

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	users    *prometheus.GaugeVec
	fileSize prometheus.Gauge
	errors   prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, ready func() bool) metrics {
	with := promauto.With(reg)
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "kaasd_sync_ready", Help: "1 while the resources are watched and the Secret is up to date."}, func() float64 {
		if ready() {
			return 1
		}
		return 0
	})
	return metrics{
		users:    with.NewGaugeVec(prometheus.GaugeOpts{Name: "kaasd_sync_users", Help: "KafkaUser resources by state: ready, pending or failed."}, []string{"state"}),
		fileSize: with.NewGauge(prometheus.GaugeOpts{Name: "kaasd_sync_credentials_bytes", Help: "Size of credentials.json. The limit is 1 MiB."}),
		errors:   with.NewCounter(prometheus.CounterOpts{Name: "kaasd_sync_errors_total", Help: "Failed attempts to list, watch or write Kubernetes objects."}),
	}
}

func (m metrics) countUsers(outcomes []outcome) {
	var ready, failed int
	for _, o := range outcomes {
		if o.entry != nil {
			ready++
		} else if o.problem != nil {
			failed++
		}
	}
	m.users.WithLabelValues("ready").Set(float64(ready))
	m.users.WithLabelValues("failed").Set(float64(failed))
	m.users.WithLabelValues("pending").Set(float64(len(outcomes) - ready - failed))
}
