package quota

import (
	"cmp"
	"time"

	"kaasd/internal/limit/series"
	"kaasd/internal/quota/policy"
)

// PolicyStatus is the shared limits of the active policy and their usage.
type PolicyStatus struct {
	Broker  *BudgetStatus  `json:"broker"` // nil without a broker total
	Pools   []PoolStatus   `json:"pools"`
	Topics  []BudgetStatus `json:"topics"`
	Tenants []TenantStatus `json:"tenants"` // the busiest 100 that share the broker total
}

const maxListedTenants = 100

// BudgetStatus describes the broker total, a pool or a topic rule.
type BudgetStatus struct {
	Name    string       `json:"name,omitempty"`
	Mode    string       `json:"mode"`
	Produce SharedStatus `json:"produce"`
	Fetch   SharedStatus `json:"fetch"`
}

// SharedStatus is one direction of a shared limit. Only throttles that the limit
// itself caused count.
type SharedStatus struct {
	Limit *float64 `json:"limit"` // nil: none
	Traffic
	// Share is a pool's current share of the broker total, and ShareThrottledSeconds
	// the time for which that share has throttled it.
	Share                 float64 `json:"share,omitempty"`
	ShareThrottledSeconds float64 `json:"share_throttled_seconds,omitempty"`
}

// PoolStatus describes a pool.
type PoolStatus struct {
	BudgetStatus
	Users               []policy.Pattern `json:"users"`
	ClientIDs           []policy.Pattern `json:"client_ids"`
	Weight              float64          `json:"weight"`
	Connections         int              `json:"connections"`
	MaxConnections      int              `json:"max_connections,omitempty"`
	RejectedConnections int64            `json:"rejected_connections"`
}

// TenantStatus describes a pool or a user in no pool. Its limits are its current
// shares of the broker total.
type TenantStatus struct {
	Pool    string       `json:"pool,omitempty"`
	User    string       `json:"user,omitempty"`
	Weight  float64      `json:"weight"`
	Produce SharedStatus `json:"produce"`
	Fetch   SharedStatus `json:"fetch"`
}

// PolicyStatus returns the pools and topic rules in the order of the policy.
func (e *Enforcer) PolicyStatus(now time.Time) PolicyStatus { return e.shared.status(e.ticksOf(now)) }

func (s *sharedState) status(at int64) PolicyStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := PolicyStatus{Pools: []PoolStatus{}, Topics: []BudgetStatus{}, Tenants: []TenantStatus{}}
	for _, p := range s.pools {
		status.Pools = append(status.Pools, s.poolStatus(p, at))
	}
	for _, t := range s.topics {
		status.Topics = append(status.Topics, s.budgetStatus(string(t.Name), t.Budget, &t.limits[Produce].traffic, &t.limits[Fetch].traffic, at))
	}
	if s.hasTotal() {
		status.Broker = new(s.budgetStatus("", s.policy.Broker, &s.totals[Produce].traffic, &s.totals[Fetch].traffic, at))
		status.Tenants = append(status.Tenants, s.busiestTenants(at)...)
	}
	return status
}

func (s *sharedState) sharedStatus(limit float64, t *traffic, now int64) SharedStatus {
	status := SharedStatus{Traffic: t.status(s.clock, now)}
	if limit > 0 {
		status.Limit = &limit
	}
	return status
}

func (s *sharedState) budgetStatus(name string, b policy.Budget, produce, fetch *traffic, now int64) BudgetStatus {
	return BudgetStatus{
		Name: name, Mode: modeName(b.Observe),
		Produce: s.sharedStatus(b.Produce, produce, now), Fetch: s.sharedStatus(b.Fetch, fetch, now),
	}
}

func (s *sharedState) poolStatus(p *pool, now int64) PoolStatus {
	status := PoolStatus{
		BudgetStatus: s.budgetStatus(p.Name, p.Budget, &p.limits[Produce].traffic, &p.limits[Fetch].traffic, now),
		Users:        append([]policy.Pattern{}, p.Users...), ClientIDs: append([]policy.Pattern{}, p.ClientIDs...),
		Weight: p.Weight, Connections: p.tenant.connections, MaxConnections: p.MaxConnections, RejectedConnections: p.rejected,
	}
	for k, direction := range []*SharedStatus{&status.Produce, &status.Fetch} {
		share := &p.tenant.shares[k]
		direction.Share, direction.ShareThrottledSeconds = share.current, share.traffic.status(s.clock, now).ThrottledSeconds
	}
	return status
}

func (s *sharedState) busiestTenants(now int64) []TenantStatus {
	busiest := series.NewTop(maxListedTenants, func(a, b TenantStatus) int {
		return cmp.Or(cmp.Compare(b.Produce.Rate+b.Fetch.Rate, a.Produce.Rate+a.Fetch.Rate), cmp.Compare(a.User, b.User), cmp.Compare(a.Pool, b.Pool))
	})
	add := func(pool, user string, t *tenant) {
		produce, fetch := &t.shares[Produce], &t.shares[Fetch]
		busiest.Add(TenantStatus{
			Pool: pool, User: user, Weight: t.weight,
			Produce: s.sharedStatus(produce.current, &produce.traffic, now),
			Fetch:   s.sharedStatus(fetch.current, &fetch.traffic, now),
		})
	}
	for _, p := range s.pools {
		add(p.Name, "", p.tenant)
	}
	for user, t := range s.users {
		add("", user, t)
	}
	return busiest.Sorted()
}
