package quota

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
)

// sharedState holds the pools, topic rules and broker total of the active policy, and
// the clients that they apply to.
type sharedState struct {
	clock         bucket.Clock
	meters        *[model.Kinds]*bucket.Meter
	idle          time.Duration // Options.Idle
	policyChanged chan struct{} // tells Enforcer.Run to resume rebalancing

	limitsRequests atomic.Bool // a pool has a request limit

	mu        sync.Mutex
	clients   *usage.Table[clientLimits]
	policy    *policy.Policy
	pools     []*pool
	poolIndex *policy.PoolIndex
	topics    []topicRule
	index     [model.Directions]*topicIndex // nil if no topic rule limits the direction
	totals    [model.Directions]brokerTotal
	users     map[string]*tenantShares // users in no pool; only with a broker total

	tenantClients map[*clientRecord]string // the tenant of each open TenantClient
}

// pool is the live state of a policy.Pool. It is identified by name across reloads.
type pool struct {
	policy.Pool
	limits   sharedLimits
	request  *sharedLimit
	tenant   *tenantShares
	rejected int64                      // connections
	clients  map[*clientRecord]struct{} // see setMembership

	open              int // connections
	statusConnections int // the sum over clients
}

type topicRule struct {
	policy.Topic
	limits sharedLimits
}

// membership is a client's place in the policy. An exempt client is in no pool.
type membership struct {
	pool   *pool
	exempt bool
}

// binding lists the shared limits that a client is charged to. It is immutable.
type binding struct {
	pool   *pool
	tenant *tenantShares
	limits [sharedKinds][]*sharedLimit // of its pool and its share
	topics [model.Directions]*topicIndex
}

// unbound is the binding of a client without shared limits.
var unbound = &binding{}

func (b *binding) addConnections(n int) {
	if b.tenant != nil {
		b.tenant.connections += n
	}
	if b.pool != nil {
		b.pool.open += n
	}
}

// includes reports whether the client can be charged to l.
func (b *binding) includes(l *sharedLimit, k model.Kind) bool {
	if l.scope == report.ScopeTopic {
		return b.topics[k] != nil
	}
	return slices.Contains(b.limits[k], l)
}

// limitOf returns the shared limit of the client that owns a bucket, or nil.
func (b *binding) limitOf(owned *bucket.Bucket) *sharedLimit {
	k := owned.Kind()
	if k >= sharedKinds {
		return nil
	}
	for _, l := range b.limits[k] {
		if l.bucket == owned {
			return l
		}
	}
	if k == model.Request || b.topics[k] == nil {
		return nil
	}
	return b.topics[k].byBucket[owned]
}

// SetPolicy replaces the policy. Debts are kept, and live connections have their new
// limits when it returns. p's quotas must have passed CheckQuota, and the caller must
// not modify p afterwards.
func (e *Enforcer) SetPolicy(p *policy.Policy) {
	e.setPolicyQuotas(p.BaseQuotas)
	e.shared.setPolicy(p)
}

func (s *sharedState) setPolicy(p *policy.Policy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Ticks(time.Now())
	s.policy = p
	s.setPools(now)
	s.setTopics(now)
	s.setTotals(now)
	for r := range s.clients.All {
		s.rematch(r, now)
		if r.Connections() > 0 {
			next := s.bind(r, now)
			next.addConnections(r.Connections())
			r.State.binding.Swap(next).addConnections(-r.Connections())
		}
	}
	for r, name := range s.tenantClients {
		s.bindTenantClient(r, name, now)
	}
	for _, m := range s.meters[:sharedKinds] {
		m.WakeClients(func(string, string) bool { return true })
	}
	select {
	case s.policyChanged <- struct{}{}:
	default:
	}
}

func (s *sharedState) setPools(now int64) {
	old := make(map[string]*pool, len(s.pools))
	for _, p := range s.pools {
		old[p.Name] = p
	}
	s.pools = nil
	s.poolIndex = policy.NewPoolIndex(s.policy)
	for _, config := range s.policy.Pools {
		p := old[config.Name]
		if p == nil {
			p = &pool{limits: newSharedLimits(s.meters, report.ScopePool, config.Name, now), tenant: s.newTenant(config.Weight, now)}
			p.clients = map[*clientRecord]struct{}{}
			p.request = newSharedLimit(s.meters[model.Request], report.ScopePool, config.Name, now)
		}
		p.Pool, p.tenant.weight = config, config.Weight
		p.limits.configure(config.Rates, now)
		p.request.configure(config.Request*model.Percent, policy.DefaultBurst, config.Observe, now)
		for _, l := range append(p.limits[:], p.request) {
			l.stored.Store(config.Stored != nil)
		}
		s.pools = append(s.pools, p)
	}
	s.limitsRequests.Store(slices.ContainsFunc(s.pools, func(p *pool) bool { return p.Request > 0 }))
}

func (s *sharedState) setTopics(now int64) {
	old := make(map[policy.Pattern]sharedLimits, len(s.topics))
	for _, t := range s.topics {
		old[t.Name] = t.limits
	}
	s.topics = nil
	for _, config := range s.policy.Topics {
		limits, kept := old[config.Name]
		if !kept {
			limits = newSharedLimits(s.meters, report.ScopeTopic, string(config.Name), now)
		}
		delete(old, config.Name)
		limits.configure(config.Rates, now)
		s.topics = append(s.topics, topicRule{config, limits})
	}
	for _, removed := range old {
		removed.configure(tenant.Rates{}, now) // ends its mutes
	}
	for k := range model.Kind(model.Directions) {
		s.index[k] = newTopicIndex(s.topics, k)
	}
}

func (s *sharedState) match(c usage.Key) membership {
	if s.policy.Exempt.Matches(c.User, c.ClientID) {
		return membership{exempt: true}
	}
	if len(s.pools) == 0 {
		return membership{}
	}
	if i, found := s.poolIndex.Find(c.User, c.ClientID); found {
		return membership{pool: s.pools[i]}
	}
	return membership{}
}

// bind returns the binding of a client and creates its tenant if necessary.
func (s *sharedState) bind(r *clientRecord, now int64) *binding {
	if r.State.exempt || r.State.pool == nil && len(s.topics) == 0 && !s.hasTotal() {
		return unbound
	}
	b := &binding{pool: r.State.pool, topics: s.index, tenant: s.tenantOf(r.User, r.State.pool)}
	if b.tenant == nil && s.hasTotal() {
		b.tenant = s.newTenant(userWeight, now)
		s.users[r.User] = b.tenant
	}
	if p := r.State.pool; p != nil && p.Request > 0 {
		b.limits[model.Request] = []*sharedLimit{p.request}
	}
	for k := range model.Directions {
		if r.State.pool != nil {
			b.limits[k] = append(b.limits[k], r.State.pool.limits[k])
		}
		if s.totals[k].rate > 0 {
			b.limits[k] = append(b.limits[k], b.tenant.shares[k].sharedLimit)
		}
	}
	return b
}

// limits yields every shared limit.
func (s *sharedState) limits(yield func(*sharedLimit) bool) {
	both := func(limits sharedLimits) bool { return yield(limits[model.Produce]) && yield(limits[model.Fetch]) }
	for _, p := range s.pools {
		if !both(p.limits) || !yield(p.request) {
			return
		}
	}
	for _, t := range s.topics {
		if !both(t.limits) {
			return
		}
	}
	for t := range s.tenants {
		if !both(sharedLimits{t.shares[model.Produce].sharedLimit, t.shares[model.Fetch].sharedLimit}) {
			return
		}
	}
}

// sample updates the rates, and evicts the clients and user tenants that are no longer
// in use. It is called once per second, and returns the time of the sample.
func (s *sharedState) sample(due int64) (now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now = max(due, s.clock.Ticks(time.Now()))
	s.clients.Sample(s.idle, now)
	for l := range s.limits {
		l.traffic.Sample(now)
		l.parts.expire(l.bucket, now)
	}
	for k := range s.totals {
		s.totals[k].traffic.Sample(now)
		s.totals[k].stale.Store(true) // shares may have become dormant
	}
	for user, t := range s.users {
		if t.connections == 0 && (!s.hasTotal() || t.shares[model.Produce].isUnused() && t.shares[model.Fetch].isUnused()) {
			delete(s.users, user)
		}
	}
	return now
}
