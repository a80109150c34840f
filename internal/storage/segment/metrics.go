package segment

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

// errorKinds are the label values of kaasd_storage_errors_total. All are exported from
// startup.
var errorKinds = []string{"append", "check", "cut", "delete", "flush", "full", "gap", "open", "read", "retain", "sync", "truncate", "wal"}

type metrics struct {
	errors *prometheus.CounterVec

	// Most losses are found at startup, where a counter would rise before its first scrape.
	lostToDamage, lostUnsynced, failedFlush prometheus.Gauge

	syncedAlone, syncedTogether prometheus.Counter
	syncTime                    prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{errors: metric.With(reg).CounterVec("kaasd_storage_errors_total",
		"Number of partition log errors, by operation or cause.", "kind")}
	for _, kind := range errorKinds {
		m.errors.WithLabelValues(kind)
	}
	losses := metric.With(reg).GaugeVec("kaasd_storage_last_loss_timestamp_seconds",
		"When this process last found that acknowledged records are or may be lost, or 0.", "cause")
	m.lostToDamage = losses.WithLabelValues("damage")
	m.lostUnsynced = losses.WithLabelValues("unsynced")
	m.failedFlush = metric.With(reg).Gauge("kaasd_storage_last_failed_flush_timestamp_seconds",
		"When this process last met a failed flush of the disk, or found that one has ended the last run, or 0.")
	syncs := metric.With(reg).CounterVec("kaasd_storage_syncs_total",
		"Number of times that a partition log was synced, by whether it shared a flush of the write-ahead log.", "flush")
	m.syncedAlone = syncs.WithLabelValues("own")
	m.syncedTogether = syncs.WithLabelValues("shared")
	m.syncTime = metric.With(reg).Histogram("kaasd_storage_sync_duration_seconds",
		"Time that the disk took to sync one partition log, or a group in the write-ahead log.",
		[]float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30})
	return m
}

// countGap counts a range of synced records that is missing or corrupt.
func (m *metrics) countGap() {
	m.errors.WithLabelValues("gap").Inc()
	m.lostToDamage.SetToCurrentTime()
}

func (s *Store) registerState(reg prometheus.Registerer) {
	metric.With(reg).GaugeFunc("kaasd_storage_offline_logs",
		"Number of logs that reject all requests, because a write or sync has failed or they cannot be loaded.",
		func() float64 { return float64(s.OfflineLogs()) })
	metric.With(reg).GaugeFunc("kaasd_storage_oldest_unsynced_seconds",
		"Age of the oldest record that awaits a sync, or 0. Records under log.flush=os await none.",
		func() float64 { return s.oldestUnsynced().Seconds() })
	metric.With(reg).GaugeFunc("kaasd_storage_flush_interval_seconds",
		"The value of log.flush.interval.ms, in seconds.", s.o.FlushInterval.Seconds)
}

// oldestUnsynced also counts a batch whose write has not returned, and that the backlog does not know yet.
func (s *Store) oldestUnsynced() time.Duration {
	age := s.backlog.Age()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.logs {
		if since := l.appendingSince.Load(); since != 0 {
			age = max(age, time.Since(time.Unix(0, since)))
		}
	}
	return age
}
