package quota

import (
	"cmp"
	"time"

	"kaasd/internal/metric/series"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
)

const maxListedTenants = 100

// PolicyStatus returns the pools and topic rules in the order of the policy.
func (e *Enforcer) PolicyStatus(now time.Time) report.PolicyStatus {
	return e.shared.status(e.ticksOf(now))
}

func (s *sharedState) status(at int64) report.PolicyStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := report.PolicyStatus{
		Pools:         make([]report.PoolStatus, 0, len(s.pools)), // growing it would allocate five times as much
		Topics:        make([]report.BudgetStatus, 0, len(s.topics)),
		Tenants:       []report.TenantStatus{},
		UnfairBudgets: s.policy.UnfairBudgets,
	}
	for _, p := range s.pools {
		status.Pools = append(status.Pools, s.poolStatus(p, at))
	}
	for _, t := range s.topics {
		status.Topics = append(status.Topics, s.budgetStatus(string(t.Name), t.Rates, &t.limits[model.Produce].traffic, &t.limits[model.Fetch].traffic, at))
	}
	if s.hasTotal() {
		status.Broker = new(s.budgetStatus("", s.policy.Broker, &s.totals[model.Produce].traffic, &s.totals[model.Fetch].traffic, at))
		status.Tenants = append(status.Tenants, s.busiestTenants(at)...)
	}
	return status
}

func (s *sharedState) sharedStatus(limit float64, t *usage.Counter, now int64) report.SharedStatus {
	status := report.SharedStatus{Traffic: t.Status(s.clock, now)}
	if limit > 0 {
		status.Limit = &limit
	}
	return status
}

func (s *sharedState) budgetStatus(name string, b tenant.Rates, produce, fetch *usage.Counter, now int64) report.BudgetStatus {
	return report.BudgetStatus{
		Name: name, Mode: report.ModeName(b.Observe), BurstSeconds: b.Burst.Seconds(),
		Produce: s.sharedStatus(b.Produce, produce, now), Fetch: s.sharedStatus(b.Fetch, fetch, now),
	}
}

func (s *sharedState) poolStatus(p *pool, now int64) report.PoolStatus {
	status := report.PoolStatus{
		BudgetStatus: s.budgetStatus(p.Name, p.Rates, &p.limits[model.Produce].traffic, &p.limits[model.Fetch].traffic, now),
		Users:        append([]policy.Pattern{}, p.Users...), ClientIDs: append([]policy.Pattern{}, p.ClientIDs...),
		Weight: p.Weight, Connections: p.connections(), MaxConnections: p.MaxConnections(), RejectedConnections: p.rejected,
		PoolLimits: report.LimitsOf(&p.Pool), Stored: p.Stored != nil, Namespace: p.Stored != nil && p.Stored.Names != nil,
	}
	if p.Request > 0 {
		nanos := p.request.traffic.Status(s.clock, now)
		status.Request = &report.RequestStatus{
			Limit: p.Request, Percent: nanos.Rate / model.Percent, Throttling: nanos.Throttling,
			Seconds: time.Duration(nanos.Bytes).Seconds(), ExcessSeconds: time.Duration(nanos.ExcessBytes).Seconds(),
		}
	}
	for k, direction := range []*report.SharedStatus{&status.Produce, &status.Fetch} {
		share := &p.tenant.shares[k]
		direction.ShareThrottledSeconds = share.traffic.Status(s.clock, now).ThrottledSeconds
		if p.hasShare() {
			direction.Share = share.current
		}
	}
	return status
}

func (s *sharedState) busiestTenants(now int64) []report.TenantStatus {
	busiest := series.NewTop(maxListedTenants, func(a, b report.TenantStatus) int {
		return cmp.Or(cmp.Compare(b.Produce.Rate+b.Fetch.Rate, a.Produce.Rate+a.Fetch.Rate), cmp.Compare(a.User, b.User), cmp.Compare(a.Pool, b.Pool))
	})
	add := func(pool, user string, t *tenantShares) {
		produce, fetch := &t.shares[model.Produce], &t.shares[model.Fetch]
		busiest.Add(report.TenantStatus{
			Pool: pool, User: user, Weight: t.weight,
			Produce: s.sharedStatus(produce.current, &produce.traffic, now),
			Fetch:   s.sharedStatus(fetch.current, &fetch.traffic, now),
		})
	}
	for _, p := range s.pools {
		if p.hasShare() {
			add(p.Name, "", p.tenant)
		}
	}
	for user, t := range s.users {
		add("", user, t)
	}
	return busiest.Sorted()
}
