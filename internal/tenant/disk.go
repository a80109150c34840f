package tenant

import "go.uber.org/zap"

// WarnAboutStorageLimits warns if the pools' max_storage adds up to more than the budget, because a
// tenant can then be rejected below its limit. It does not repeat itself until that sum changes.
func (l *Ledger) WarnAboutStorageLimits() {
	budget := l.pots[Storage].budget.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	var limits int64
	for _, pool := range l.policy.Pools {
		limits = min(limits+min(pool.Limits[Storage], unbounded), unbounded)
	}
	if limits != l.warnedLimits {
		l.warnedLimits = 0
	}
	if budget == nil || limits <= budget.Size || limits == l.warnedLimits {
		return
	}
	l.warnedLimits = limits
	l.log.Warn("the tenants' max_storage adds up to more than the disk, so they can be rejected below their limits "+
		"(lower the limits, or add disk space)",
		zap.String("max_storage", Storage.Format(limits)), zap.String("disk", Storage.Format(budget.Size)))
}
