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
	syncTime                    prometheus.Histogram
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
	m.syncTime = metric.With(reg).Histogram("kaasd_storage_sync_duration_seconds",
		"Time that the disk took to sync one partition log, or several that shared a flush.",
		[]float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30})
	return m
}

func (s *Store) registerBacklog(reg prometheus.Registerer) {
	metric.With(reg).GaugeFunc("kaasd_storage_oldest_unsynced_seconds",
		"Age of the oldest record that awaits a sync, or 0. Records under log.flush=os await none.",
		func() float64 { return s.backlog.Age().Seconds() })
	metric.With(reg).GaugeFunc("kaasd_storage_flush_interval_seconds",
		"The value of log.flush.interval.ms, in seconds.", s.o.FlushInterval.Seconds)
}
