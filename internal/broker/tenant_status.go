package broker

import (
	"time"

	"kaasd/internal/config"
	"kaasd/internal/quota/report"
	"kaasd/internal/storage"
	"kaasd/internal/tenant/stored"
)

// tenantStatus returns the status of a tenant on this broker. Any member may ask, so it visits
// only that tenant's clients. A tenant whose limits are not active yet has no usage.
func (b *Broker) tenantStatus(name string) stored.Status {
	r := b.emptyReports()
	r.Pool, r.Applications = b.quotas.PoolUsage(time.Now(), name)
	r.Held = b.tenants.Pool(name)
	status := r.Status()
	status.Faults = b.tenantFaults()
	status.TotalRetention = b.partitions.TotalRetention(name)
	status.ShareGroups = b.groups.ShareGroupsOf(name)
	return status
}

// userStatus returns the status of one user on this broker, which that user may read.
func (b *Broker) userStatus(user string) stored.Status {
	r := b.emptyReports()
	var limits []report.AppliedLimit
	r.Applications, limits = b.quotas.UserUsage(time.Now(), user)
	r.Held = b.tenants.User(user)
	status := r.UserStatus(user, limits)
	status.Faults = b.tenantFaults()
	status.SyncsAlways = !r.Clustered && b.cfg.Storage.Flush == storage.FlushAlways
	return status
}

func (b *Broker) emptyReports() report.TenantReports {
	return report.TenantReports{
		Broker: b.cfg.NodeID, Clustered: b.cfg.Cluster.Enabled(), ClusterWide: b.cfg.Quota.Scope == config.ClusterScope,
		ClientIDQuotas: b.cfg.Quota.Model == config.KafkaModel,
	}
}

// totalRetention is for the HTTP server, which runs before the logs are open.
func (b *Broker) totalRetention(tenant string) *stored.RetentionStatus {
	if !b.opened.Load() {
		return nil
	}
	return b.partitions.TotalRetention(tenant)
}
