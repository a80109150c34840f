package metadata

import "github.com/prometheus/client_golang/prometheus"

// register adds the store's metrics to reg, which may be nil.
func (s *Store) register(reg prometheus.Registerer) {
	if reg == nil {
		return
	}
	reg.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "kaasd_topics", Help: "Number of topics."},
			func() float64 { return float64(len(s.Image().Topics())) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "kaasd_partitions", Help: "Number of partitions across all topics."},
			func() float64 { return float64(s.Image().Partitions()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "kaasd_group_config_memory_bytes", Help: "Memory used by group configs."},
			func() float64 { return float64(s.Image().usage[groupEntries]) }),
	)
}
