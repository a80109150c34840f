package metadata

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

// register adds the store's metrics to reg, which may be nil.
func (s *Store) register(reg prometheus.Registerer) {
	if reg == nil {
		return
	}
	f := metric.With(reg)
	f.GaugeFunc("kaasd_topics", "Number of topics.",
		func() float64 { return float64(len(s.Image().Topics())) })
	f.GaugeFunc("kaasd_partitions", "Number of partitions across all topics.",
		func() float64 { return float64(s.Image().Partitions()) })
	f.GaugeFunc("kaasd_group_config_memory_bytes", "Memory used by group configs.",
		func() float64 { return float64(s.Image().usage[groupEntries]) })
	if s.shared != nil {
		reg.MustRegister(s.shared.failures)
		f.GaugeFunc("kaasd_cluster_metadata_offset", "Position up to which this broker has applied the metadata log.",
			func() float64 { return float64(s.End()) })
	}
}

// Operations on the shared log.
const (
	opRead     = "read"
	opWatch    = "watch"
	opCommit   = "commit"
	opSnapshot = "snapshot"
	opCopy     = "copy"
)

func newFailureCounter() *prometheus.CounterVec {
	failures := prometheus.NewCounterVec(
		prometheus.CounterOpts{Name: "kaasd_cluster_metadata_errors_total", Help: "Failed operations on the cluster's metadata log."}, []string{"operation"})
	for _, operation := range []string{opRead, opWatch, opCommit, opSnapshot, opCopy} {
		failures.WithLabelValues(operation)
	}
	return failures
}
