package tenant

import "kaasd/internal/limit"

// Donors returns the tenants whose expendable state may be dropped for the growth, in order
// of preference. At a limit, that is only the rejected tenant. For a budget, unowned state
// follows it, and a tenant that filled the budget while it was alone precedes it.
func (j *Rejection) Donors() []Name {
	if j.Cause == Limited {
		return []Name{j.Tenant}
	}
	donors := []Name{j.Tenant, {}}
	largest, held := j.ledger.Largest(j.Resource)
	if j.AtFairBudget() && held > limit.FairMax(j.ledger.BudgetSize(j.Resource)) {
		return append([]Name{largest}, donors...)
	}
	return donors
}

// AtFairBudget reports whether j comes from a budget that the policy divides fairly.
func (j *Rejection) AtFairBudget() bool { return j.Cause != Limited && !j.ledger.unfair.Load() }

// WithinLimit reports whether the tenant of h has an explicit limit on r, enforced or observed,
// and holds no more than that on all brokers.
func (h *Holding) WithinLimit(r Resource) bool {
	if h == nil {
		return false
	}
	a := h.account.Load()
	pool := a.pool.Load()
	return pool.applies(r) && a.total(r) <= pool.Limits[r]
}
