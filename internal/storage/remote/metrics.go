package remote

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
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
	commitDuration                      prometheus.Histogram
	objects, bytes, hedges, checkpoints prometheus.Counter
	errors                              *prometheus.CounterVec
	etcdBytes, bucketBytes              prometheus.Counter
	fallbacks                           map[Fallback]prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, current func() *session) *metrics {
	f := metric.With(reg)
	m := &metrics{
		commitDuration: f.Histogram("kaasd_cluster_commit_duration_seconds",
			"Time from the first append to a WAL object until its commit, less the deliberate wait after fast commits.", prometheus.DefBuckets),
		objects:     f.Counter("kaasd_cluster_wal_objects_total", "Number of WAL objects uploaded."),
		bytes:       f.Counter("kaasd_cluster_wal_bytes_total", "Size of the WAL objects uploaded."),
		hedges:      f.Counter("kaasd_cluster_wal_hedged_uploads_total", "Number of PUTs that raced a slow WAL upload."),
		checkpoints: f.Counter("kaasd_cluster_checkpoints_total", "Number of log checkpoints completed."),
		errors: f.CounterVec("kaasd_cluster_wal_errors_total",
			"Number of failed attempts to write, read or checkpoint the WAL, by operation.", "operation"),
	}
	for op := range failureMessages {
		m.errors.WithLabelValues(string(op))
	}
	committed := f.CounterVec("kaasd_cluster_committed_bytes_total",
		"Size of the committed batches, by what committed them first: etcd (fast commits) or bucket.", "path")
	m.etcdBytes = committed.WithLabelValues("etcd")
	m.bucketBytes = committed.WithLabelValues("bucket")
	byReason := f.CounterVec("kaasd_cluster_fast_commit_fallbacks_total",
		"Number of batches that waited for the bucket although fast commits are on, by reason.", "reason")
	m.fallbacks = map[Fallback]prometheus.Counter{}
	for _, reason := range fallbacks {
		m.fallbacks[reason] = byReason.WithLabelValues(string(reason))
	}
	registerGauges(f, current)
	return m
}

func registerGauges(f metric.Factory, current func() *session) {
	gauge := func(name, help string, value func(*session) float64) {
		f.GaugeFunc(name, help, func() float64 { return value(current()) })
	}
	gauge("kaasd_cluster_wal_buffer_bytes", "Memory reserved for batches whose WAL object is not committed yet.",
		func(s *session) float64 { return float64(s.writer.stats().memory) })
	gauge("kaasd_cluster_wal_index_bytes", "Memory of the index of recent batches.", func(s *session) float64 {
		v := s.scheduler.latest()
		return float64((v.archived + v.backlogEntries) * entryBytes)
	})
	gauge("kaasd_cluster_wal_cache_bytes", "Disk space of the cached WAL blocks.",
		func(s *session) float64 { return float64(s.spool.Size()) })
	gauge("kaasd_cluster_wal_upload_stalled_seconds", "Duration so far of the oldest unfinished WAL upload.",
		func(s *session) float64 { return s.writer.stats().stalled.Seconds() })
	gauge("kaasd_cluster_wal_oldest_unstored_seconds", "Age of the oldest batch that the bucket lacks.",
		func(s *session) float64 { return s.writer.stats().unstored.Seconds() })
	f.BoolFunc("kaasd_cluster_commits_stalled", "1 while the broker rejects writes because it cannot commit.",
		func() bool { return current().writer.stats().rejecting })
	f.BoolFunc("kaasd_cluster_backpressure", "1 while Produce requests wait for uploads or checkpoints to catch up.",
		func() bool { return current().writer.stats().backpressure })
	gauge("kaasd_cluster_checkpoint_age_seconds",
		"Age of the oldest committed batch without a checkpoint, less the deliberate wait of a small tail.",
		func(s *session) float64 { return s.scheduler.latest().age.Seconds() })
	gauge("kaasd_cluster_damaged_logs", "Number of logs that are offline or reject appends because an object is missing or corrupt.",
		func(s *session) float64 { return float64(s.damagedLogs()) })
}
