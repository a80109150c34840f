package broker

import (
	"strconv"

	"kaasd/internal/metric"
	"kaasd/internal/tenant/stored"
)

// The last label is not called "namespace", which Prometheus sets for a target in Kubernetes.
var tenantInfoDesc = metric.NewDesc("kaasd_tenant_info",
	"Always 1. The labels hold a stored tenant's name, its prefix, and whether that is a namespace.", "pool", "prefix", "namespaced")

// tenantInfo exports one series per stored tenant. A query joins it with the series of topics
// and groups, which have no label for their tenant.
type tenantInfo struct {
	tenants   func() *stored.Set
	hasSeries func(pool string) bool // under metrics.max.pools
}

var _ metric.Source = tenantInfo{}

// Descs implements metric.Source.
func (tenantInfo) Descs() []*metric.Desc { return []*metric.Desc{tenantInfoDesc} }

// Gather implements metric.Source.
func (i tenantInfo) Gather(out *metric.Table) {
	for _, t := range i.tenants().All() {
		if i.hasSeries(t.Name) {
			out.Gauge(tenantInfoDesc, 1, t.Name, t.Prefix, strconv.FormatBool(t.Names != nil))
		}
	}
}
