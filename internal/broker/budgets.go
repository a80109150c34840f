package broker

import (
	"go.uber.org/zap"
)

// warnAboutBudgets logs each kind of loaded state that takes 90% of its budget or more.
func (b *Broker) warnAboutBudgets() {
	budgets := b.cfg.Budgets()
	scram, acls, groupConfigs := b.metadata.Image().MemoryUsage()
	members, offsets := b.groupMemory.Usage()
	transactions, transactionBudget := b.txnMemory.Usage()
	for _, s := range []struct {
		kind         string
		used, budget int64
	}{
		{"quotas", b.quotas.OverrideBytes(), budgets.QuotaOverrides},
		{"SCRAM credentials and delegation tokens", scram, budgets.SCRAM},
		{"ACLs", acls, budgets.ACLs},
		{"group configs", groupConfigs, budgets.GroupConfigs},
		{"group members", members, budgets.GroupMembers},
		{"committed offsets", offsets, budgets.GroupOffsets},
		{"transactional IDs", transactions, transactionBudget},
	} {
		if s.used >= s.budget/10*9 {
			b.log.Warn("stored state is near or above its memory budget, so additions may be rejected; raise memory.limit",
				zap.String("kind", s.kind), zap.Int64("bytes", s.used), zap.Int64("bytes_allowed", s.budget), zap.Int64("memory.limit", b.cfg.MemoryLimit))
		}
	}
}
