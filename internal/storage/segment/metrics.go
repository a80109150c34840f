package segment

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

// errorKinds are the label values of kaasd_storage_errors_total. All are exported from
// startup.
var errorKinds = []string{"append", "cut", "delete", "full", "gap", "open", "read", "retain", "sync", "truncate"}

type metrics struct {
	errors *prometheus.CounterVec

	syncedAlone, syncedTogether prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{errors: metric.With(reg).CounterVec("kaasd_storage_errors_total",
		"Number of partition log errors, by operation or cause.", "kind")}
	for _, kind := range errorKinds {
		m.errors.WithLabelValues(kind)
	}
	syncs := metric.With(reg).CounterVec("kaasd_storage_syncs_total",
		"Number of times that a partition log was synced, by whether it shared the disk's flush with others.", "flush")
	m.syncedAlone = syncs.WithLabelValues("own")
	m.syncedTogether = syncs.WithLabelValues("shared")
	return m
}
