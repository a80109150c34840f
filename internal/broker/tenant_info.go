package broker

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/tenant/stored"
)

// The last label is not called "namespace", which Prometheus sets for a target in Kubernetes.
var tenantInfoDesc = prometheus.NewDesc("kaasd_tenant_info",
	"Always 1. The labels hold a stored tenant's name, its prefix, and whether that is a namespace.",
	[]string{"pool", "prefix", "namespaced"}, nil)

// tenantInfo exports one series per stored tenant. A query joins it with the series of topics
// and groups, which have no label for their tenant.
type tenantInfo func() *stored.Set

var _ prometheus.Collector = tenantInfo(nil)

// Describe implements prometheus.Collector.
func (tenantInfo) Describe(out chan<- *prometheus.Desc) { out <- tenantInfoDesc }

// Collect implements prometheus.Collector.
func (tenants tenantInfo) Collect(out chan<- prometheus.Metric) {
	for _, t := range tenants().All() {
		out <- prometheus.MustNewConstMetric(tenantInfoDesc, prometheus.GaugeValue, 1, t.Name, t.Prefix, strconv.FormatBool(t.Names != nil))
	}
}
