package compact

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type metrics struct {
	passes, seconds, read, written                  prometheus.Counter
	pending, uncleanable, dirtyRatio, delay, memory prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	return &metrics{
		passes:      f.Counter("kaasd_log_cleaner_passes_total", "Number of completed compaction passes."),
		seconds:     f.Counter("kaasd_log_cleaner_pass_seconds_total", "Time spent in completed compaction passes."),
		read:        f.Counter("kaasd_log_cleaner_read_bytes_total", "Bytes read by the log cleaner."),
		written:     f.Counter("kaasd_log_cleaner_written_bytes_total", "Bytes written by the log cleaner."),
		pending:     f.Gauge("kaasd_log_cleaner_pending_partitions", "Number of partitions that were due for compaction at the last check."),
		uncleanable: f.Gauge("kaasd_log_cleaner_uncleanable_partitions", "Number of partitions whose last compaction pass failed."),
		dirtyRatio:  f.Gauge("kaasd_log_cleaner_max_dirty_ratio", "Highest dirty ratio of a compacted partition at the last check."),
		delay: f.Gauge("kaasd_log_cleaner_max_compaction_delay_seconds",
			"Longest time by which a cleanable segment exceeded max.compaction.lag.ms at the last check."),
		memory: f.Gauge("kaasd_log_cleaner_memory_bytes", "Memory in use for the key maps and buffers of the log cleaner."),
	}
}
