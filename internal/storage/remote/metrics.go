package remote

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// operation is a label value of kaasd_cluster_wal_errors_total.
type operation string

const (
	opUpload     operation = "upload"
	opCommit     operation = "commit"
	opCache      operation = "cache"
	opLoad       operation = "load"
	opCheckpoint operation = "checkpoint"
	opTakeover   operation = "takeover"
)

var failureMessages = map[operation]string{
	opUpload:     "cannot upload a WAL object; retrying",
	opCommit:     "an etcd transaction of the log store failed; retrying",
	opCache:      "cannot cache records in data.dir (check the disk, or lower cluster.cache.bytes)",
	opLoad:       "cannot download records from a WAL object",
	opCheckpoint: "cannot checkpoint a log; retrying",
	opTakeover:   "cannot take over a log",
}

type metrics struct {
	commitDuration              prometheus.Histogram
	objects, bytes, checkpoints prometheus.Counter
	errors                      *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer, current func() *session) *metrics {
	factory := promauto.With(reg)
	counter := func(name, help string) prometheus.Counter {
		return factory.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		commitDuration: factory.NewHistogram(prometheus.HistogramOpts{
			Name:    "kaasd_cluster_commit_duration_seconds",
			Help:    "Time from the first append to a WAL object until its commit.",
			Buckets: prometheus.DefBuckets,
		}),
		objects:     counter("kaasd_cluster_wal_objects_total", "Number of WAL objects uploaded."),
		bytes:       counter("kaasd_cluster_wal_bytes_total", "Size of the WAL objects uploaded."),
		checkpoints: counter("kaasd_cluster_checkpoints_total", "Number of log checkpoints completed."),
		errors: factory.NewCounterVec(prometheus.CounterOpts{
			Name: "kaasd_cluster_wal_errors_total",
			Help: "Number of failed attempts to write, read or checkpoint the WAL, by operation.",
		}, []string{"operation"}),
	}
	for op := range failureMessages {
		m.errors.WithLabelValues(string(op))
	}
	registerGauges(factory, current)
	return m
}

func registerGauges(factory promauto.Factory, current func() *session) {
	gauge := func(name, help string, value func(*session) float64) {
		factory.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return value(current()) })
	}
	gauge("kaasd_cluster_wal_buffer_bytes", "Memory reserved for batches that are not committed yet.",
		func(s *session) float64 { return float64(s.writer.stats().memory) })
	gauge("kaasd_cluster_wal_index_bytes", "Memory of the index of recent batches.", func(s *session) float64 {
		v := s.scheduler.latest()
		return float64((v.archived + v.backlogEntries) * entryBytes)
	})
	gauge("kaasd_cluster_wal_cache_bytes", "Disk space of the cached WAL blocks.",
		func(s *session) float64 { return float64(s.spool.Size()) })
	gauge("kaasd_cluster_wal_upload_stalled_seconds", "Duration so far of the oldest unfinished WAL upload.",
		func(s *session) float64 { return s.writer.stats().stalled.Seconds() })
	gauge("kaasd_cluster_commits_stalled", "1 while the broker rejects writes because it cannot commit.", func(s *session) float64 {
		if s.writer.stats().rejecting {
			return 1
		}
		return 0
	})
	gauge("kaasd_cluster_backpressure", "1 while Produce requests wait for uploads or checkpoints to catch up.", func(s *session) float64 {
		if s.writer.stats().blocked != nil {
			return 1
		}
		return 0
	})
	gauge("kaasd_cluster_checkpoint_age_seconds", "Age of the oldest committed batch without a checkpoint.",
		func(s *session) float64 { return s.scheduler.latest().age.Seconds() })
	gauge("kaasd_cluster_damaged_logs", "Number of logs that are offline or reject appends because an object is missing or corrupt.",
		func(s *session) float64 { return float64(s.damagedLogs()) })
}
