package broker

import "kaasd/internal/limit"

// Budgets returns the memory budgets for memory.limit. An explicit
// queued.max.request.bytes replaces the request budget and leaves the others
// unchanged.
func (c Config) Budgets() limit.Budgets {
	b := limit.NewBudgets(c.MemoryLimit)
	if c.DataDir == InMemory {
		b = limit.NewInMemoryBudgets(c.MemoryLimit)
	}
	if c.Cluster.Enabled() {
		b = limit.NewClusterBudgets(c.MemoryLimit)
	}
	if c.Quota.Scope == clusterScope {
		b.ReserveQuotaShares()
	}
	if c.Network.RequestMemory > 0 {
		b.Requests = c.Network.RequestMemory
	}
	return b
}
