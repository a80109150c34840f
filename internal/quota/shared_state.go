package quota

import (
	"slices"
	"sync"
	"time"

	"kaasd/internal/quota/policy"
)

// sharedState holds the pools, topic rules and broker total of the active policy, and
// the clients that they apply to.
type sharedState struct {
	clock         clock
	meters        *[kinds]*meter
	idle          time.Duration // Options.Idle
	policyChanged chan struct{} // tells Enforcer.Run to resume rebalancing

	mu        sync.Mutex
	clients   *usageTable[clientLimits]
	policy    *policy.Policy
	pools     []*pool
	poolIndex *policy.PoolIndex
	topics    []topicRule
	index     [directions]*topicIndex // nil if no topic rule limits the direction
	totals    [directions]brokerTotal
	users     map[string]*tenant // users in no pool; only with a broker total
}

// pool is the live state of a policy.Pool. It is identified by name across reloads.
type pool struct {
	policy.Pool
	limits   sharedLimits
	tenant   *tenant
	rejected int64 // connections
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
	tenant *tenant
	limits [directions][]*sharedLimit // of its pool and its share
	topics [directions]*topicIndex
}

// unbound is the binding of a client without shared limits.
var unbound = &binding{}

func (b *binding) addConnections(n int) {
	if b.tenant != nil {
		b.tenant.connections += n
	}
}

// includes reports whether the client can be charged to l.
func (b *binding) includes(l *sharedLimit, k Kind) bool {
	if l.scope == ScopeTopic {
		return b.topics[k] != nil
	}
	return slices.Contains(b.limits[k], l)
}

// limitOf returns the shared limit of the client that owns a byte rate bucket, or nil.
func (b *binding) limitOf(owned *bucket) *sharedLimit {
	k := owned.kind()
	for _, l := range b.limits[k] {
		if l.bucket == owned {
			return l
		}
	}
	if b.topics[k] == nil {
		return nil
	}
	return b.topics[k].byBucket[owned]
}

// SetPolicy replaces the policy. Debts are kept, and live connections have their new
// limits when it returns. p's quotas must have passed CheckQuota, and the caller must
// not modify p afterwards.
func (e *Enforcer) SetPolicy(p *policy.Policy) {
	e.setPolicyQuotas(p.Quotas)
	e.shared.setPolicy(p)
}

func (s *sharedState) setPolicy(p *policy.Policy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.ticks(time.Now())
	s.policy = p
	s.setPools(now)
	s.setTopics(now)
	s.setTotals(now)
	for r := range s.clients.all {
		r.limits.membership = s.match(r.clientKey)
		if r.connections() > 0 {
			next := s.bind(r, now)
			next.addConnections(r.connections())
			r.limits.binding.Swap(next).addConnections(-r.connections())
		}
	}
	for _, m := range s.meters[:directions] {
		m.wakeClients(func(string, string) bool { return true })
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
	s.poolIndex = policy.NewPoolIndex(s.policy.Pools)
	for _, config := range s.policy.Pools {
		p := old[config.Name]
		if p == nil {
			p = &pool{limits: newSharedLimits(s.meters, ScopePool, config.Name, now), tenant: s.newTenant(config.Weight, now)}
		}
		p.Pool, p.tenant.weight = config, config.Weight
		p.limits.configure(config.Budget, now)
		s.pools = append(s.pools, p)
	}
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
			limits = newSharedLimits(s.meters, ScopeTopic, string(config.Name), now)
		}
		delete(old, config.Name)
		limits.configure(config.Budget, now)
		s.topics = append(s.topics, topicRule{config, limits})
	}
	for _, removed := range old {
		removed.configure(policy.Budget{}, now) // ends its mutes
	}
	for k := range Kind(directions) {
		s.index[k] = newTopicIndex(s.topics, k)
	}
}

func (s *sharedState) match(c clientKey) membership {
	if s.policy.Exempt.Matches(c.user, c.clientID) {
		return membership{exempt: true}
	}
	if len(s.pools) == 0 {
		return membership{}
	}
	if i, found := s.poolIndex.Find(c.user, c.clientID); found {
		return membership{pool: s.pools[i]}
	}
	return membership{}
}

// bind returns the binding of a client and creates its tenant if necessary.
func (s *sharedState) bind(r *clientRecord, now int64) *binding {
	if r.limits.exempt || r.limits.pool == nil && len(s.topics) == 0 && !s.hasTotal() {
		return unbound
	}
	b := &binding{topics: s.index, tenant: s.tenantOf(r.user, r.limits.pool)}
	if b.tenant == nil && s.hasTotal() {
		b.tenant = s.newTenant(userWeight, now)
		s.users[r.user] = b.tenant
	}
	for k := range b.limits {
		if r.limits.pool != nil {
			b.limits[k] = append(b.limits[k], r.limits.pool.limits[k])
		}
		if s.totals[k].rate > 0 {
			b.limits[k] = append(b.limits[k], b.tenant.shares[k].sharedLimit)
		}
	}
	return b
}

// limits yields every shared limit.
func (s *sharedState) limits(yield func(*sharedLimit) bool) {
	both := func(limits sharedLimits) bool { return yield(limits[Produce]) && yield(limits[Fetch]) }
	for _, p := range s.pools {
		if !both(p.limits) {
			return
		}
	}
	for _, t := range s.topics {
		if !both(t.limits) {
			return
		}
	}
	for t := range s.tenants {
		if !both(sharedLimits{t.shares[Produce].sharedLimit, t.shares[Fetch].sharedLimit}) {
			return
		}
	}
}

// sample updates the rates, and evicts the clients and user tenants that are no longer
// in use. It is called once per second.
func (s *sharedState) sample(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients.sample(s.idle, now)
	for l := range s.limits {
		l.traffic.sample(now)
		l.bucket.preventWrap(now)
	}
	for k := range s.totals {
		s.totals[k].traffic.sample(now)
	}
	for user, t := range s.users {
		if t.connections == 0 && (!s.hasTotal() || t.shares[Produce].isUnused() && t.shares[Fetch].isUnused()) {
			delete(s.users, user)
		}
	}
}
