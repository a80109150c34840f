package compact

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	passes, seconds, read, written                  prometheus.Counter
	pending, uncleanable, dirtyRatio, delay, memory prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(reg).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return promauto.With(reg).NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	return &metrics{
		passes:      counter("kaasd_log_cleaner_passes_total", "Number of completed compaction passes."),
		seconds:     counter("kaasd_log_cleaner_pass_seconds_total", "Time spent in completed compaction passes."),
		read:        counter("kaasd_log_cleaner_read_bytes_total", "Bytes read by the log cleaner."),
		written:     counter("kaasd_log_cleaner_written_bytes_total", "Bytes written by the log cleaner."),
		pending:     gauge("kaasd_log_cleaner_pending_partitions", "Number of partitions that were due for compaction at the last check."),
		uncleanable: gauge("kaasd_log_cleaner_uncleanable_partitions", "Number of partitions whose last compaction pass failed."),
		dirtyRatio:  gauge("kaasd_log_cleaner_max_dirty_ratio", "Highest dirty ratio of a compacted partition at the last check."),
		delay:       gauge("kaasd_log_cleaner_max_compaction_delay_seconds", "Longest time by which a cleanable segment exceeded max.compaction.lag.ms at the last check."),
		memory:      gauge("kaasd_log_cleaner_memory_bytes", "Memory in use for the key maps and buffers of the log cleaner."),
	}
}
