package segment

import "github.com/prometheus/client_golang/prometheus"

// errorKinds are the label values of kaasd_storage_errors_total. All are exported from
// startup.
var errorKinds = []string{"append", "cut", "delete", "full", "gap", "open", "read", "retain", "sync", "truncate"}

type metrics struct {
	errors *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	if reg == nil {
		reg = prometheus.NewRegistry()
	}
	m := &metrics{errors: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_storage_errors_total",
		Help: "Number of partition log errors, by operation or cause.",
	}, []string{"kind"})}
	for _, kind := range errorKinds {
		m.errors.WithLabelValues(kind)
	}
	reg.MustRegister(m.errors)
	return m
}
