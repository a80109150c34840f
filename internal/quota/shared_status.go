package quota

import (
	"cmp"
	"time"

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
func (e *Enforcer) PolicyStatus(now time.Time) PolicyStatus {
	e.usageMu.Lock()
	defer e.usageMu.Unlock()
	s, at := &e.shared, e.ticksOf(now)
	status := PolicyStatus{Pools: []PoolStatus{}, Topics: []BudgetStatus{}, Tenants: []TenantStatus{}}
	for _, p := range s.pools {
		status.Pools = append(status.Pools, e.poolStatus(p, at))
	}
	for _, t := range s.topics {
		status.Topics = append(status.Topics, e.budgetStatus(string(t.Name), t.Budget, &t.limits[Produce].traffic, &t.limits[Fetch].traffic, at))
	}
	if s.hasTotal() {
		status.Broker = new(e.budgetStatus("", s.policy.Broker, &s.totals[Produce].traffic, &s.totals[Fetch].traffic, at))
		status.Tenants = append(status.Tenants, e.busiestTenants(at)...)
	}
	return status
}

func (e *Enforcer) sharedStatus(limit float64, t *traffic, now int64) SharedStatus {
	s := SharedStatus{Traffic: t.status(e.clock, now)}
	if limit > 0 {
		s.Limit = &limit
	}
	return s
}

func (e *Enforcer) budgetStatus(name string, b policy.Budget, produce, fetch *traffic, now int64) BudgetStatus {
	return BudgetStatus{name, modeName(b.Observe), e.sharedStatus(b.Produce, produce, now), e.sharedStatus(b.Fetch, fetch, now)}
}

func (e *Enforcer) poolStatus(p *pool, now int64) PoolStatus {
	s := PoolStatus{
		BudgetStatus: e.budgetStatus(p.Name, p.Budget, &p.limits[Produce].traffic, &p.limits[Fetch].traffic, now),
		Users:        append([]policy.Pattern{}, p.Users...), ClientIDs: append([]policy.Pattern{}, p.ClientIDs...),
		Weight: p.Weight, Connections: p.tenant.connections, MaxConnections: p.MaxConnections, RejectedConnections: p.rejected,
	}
	for k, direction := range []*SharedStatus{&s.Produce, &s.Fetch} {
		share := &p.tenant.shares[k]
		direction.Share, direction.ShareThrottledSeconds = share.current, share.traffic.status(e.clock, now).ThrottledSeconds
	}
	return s
}

func (e *Enforcer) busiestTenants(now int64) []TenantStatus {
	busiest := topN[TenantStatus]{n: maxListedTenants, compare: func(a, b TenantStatus) int {
		return cmp.Or(cmp.Compare(b.Produce.Rate+b.Fetch.Rate, a.Produce.Rate+a.Fetch.Rate), cmp.Compare(a.User, b.User), cmp.Compare(a.Pool, b.Pool))
	}}
	add := func(pool, user string, t *tenant) {
		produce, fetch := &t.shares[Produce], &t.shares[Fetch]
		busiest.add(TenantStatus{pool, user, t.weight, e.sharedStatus(produce.current, &produce.traffic, now), e.sharedStatus(fetch.current, &fetch.traffic, now)})
	}
	for _, p := range e.shared.pools {
		add(p.Name, "", p.tenant)
	}
	for user, t := range e.shared.users {
		add("", user, t)
	}
	return busiest.sorted()
}
