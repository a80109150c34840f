package archive

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type metrics struct {
	hits, misses, damaged, maintenanceErrors prometheus.Counter
	segments                                 *prometheus.CounterVec
}

func newMetrics(s *Store, reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	gauge := func(name, help string, value func() int64) {
		f.GaugeFunc(name, help, func() float64 { return float64(value()) })
	}
	gauge("kaasd_cluster_cache_bytes", "Disk space in use for cached and rewritten segments.", func() int64 {
		blocks, _ := s.blocks.stats()
		return blocks.disk
	})
	gauge("kaasd_cluster_cache_memory_bytes", "Memory in use for the indexes of cached segments.", func() int64 {
		blocks, _ := s.blocks.stats()
		indexes, _ := s.indexes.stats()
		return blocks.memory + indexes.memory
	})
	gauge("kaasd_cluster_segments", "Number of segments in the logs that this broker owns.", func() (n int64) {
		for _, l := range s.openLogs() {
			n += int64(len(l.current.Load().segments))
		}
		return n
	})
	gauge("kaasd_cluster_garbage_pending_objects", "Number of replaced objects that await deletion.", func() int64 { return int64(s.discarded.len()) })
	reads := f.CounterVec("kaasd_cluster_cache_reads_total", "Number of reads of checkpointed records.", "result")
	m := &metrics{
		hits:   reads.WithLabelValues("hit"),
		misses: reads.WithLabelValues("miss"),
		damaged: f.Counter("kaasd_cluster_damaged_objects_total",
			"Number of reads that found a segment or manifest missing or corrupt."),
		maintenanceErrors: f.Counter("kaasd_cluster_maintenance_errors_total",
			"Number of failures to apply retention, merge segments or delete replaced objects."),
		segments: f.CounterVec("kaasd_cluster_segments_written_total", "Number of segments written to the bucket.", "reason"),
	}
	for _, reason := range []string{"checkpoint", string(byMerge), string(byCompaction)} {
		m.segments.WithLabelValues(reason)
	}
	return m
}
