package broker

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"kaasd/internal/metric"
	"kaasd/internal/tenant/stored"
)

// registerProcessMetrics registers the go_* and process_* metrics.
func registerProcessMetrics(reg prometheus.Registerer) {
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
}

// registerStateMetrics registers the metrics that need an open data directory.
func (b *Broker) registerStateMetrics() {
	f := metric.With(b.reg)
	f.GaugeFunc("kaasd_disk_free_bytes", "Free space on the file system of the data directory.", func() float64 {
		free, _, err := b.store.FreeSpace()
		if err != nil {
			return math.NaN()
		}
		return float64(free)
	})
	_, reserve, _ := b.store.FreeSpace()
	f.GaugeFunc("kaasd_disk_reserve_bytes", "Free space below which writes are rejected (log.disk.reserve).", func() float64 { return float64(reserve) })
	f.Gauge("kaasd_memory_limit_bytes", "Memory that the broker may use (memory.limit).").Set(float64(b.cfg.MemoryLimit))
	f.GaugeFunc("kaasd_quota_inactive_entities", "Entities whose stored quotas are not enforced because quota.model is not kafka.",
		func() float64 { return float64(b.inactiveQuotas()) })
	tenants := func() *stored.Set { return b.metadata.Image().Tenants() }
	b.reg.MustRegister(metric.Collector(tenantInfo{tenants, b.tenantMetrics.HasSeries}))
	b.reg.MustRegister(metric.Collector(unappliedSource(b.unappliedUsers)))
}
