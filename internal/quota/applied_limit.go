package quota

import (
	"cmp"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// ResolveShared returns a client's observed quotas, its pool, its share of the broker total and all
// topic rules.
func (e *Enforcer) ResolveShared(user, clientID string) report.SharedResolution {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	m, now := e.shared.match(usage.Key{User: user, ClientID: clientID}), e.ticksOf(time.Now())
	r := report.SharedResolution{Exempt: m.exempt}
	if m.pool != nil {
		r.Pool = m.pool.Name
		r.Stored = m.pool.Stored != nil
		if r.Stored {
			r.FromFile = m.pool.Stored.KeysFromFile()
		}
		if !m.pool.Observe {
			r.MaxConnections = m.pool.MaxConnections()
		}
		r.PoolMode = report.ModeName(m.pool.Observe)
		r.PoolLimits = report.LimitsOf(&m.pool.Pool)
	}
	for k := range model.Kind(model.Directions) {
		var topics []*sharedLimit
		for _, t := range e.shared.topics {
			topics = append(topics, t.limits[k])
		}
		for _, l := range e.appliedLimits(usage.Key{User: user, ClientID: clientID}, m, topics, k, now) {
			if l.Scope != report.ScopeQuota || l.Mode == policy.ModeObserve {
				r.Shared = append(r.Shared, l)
			}
		}
	}
	if m.pool != nil {
		r.Shared = append(r.Shared, m.pool.applied(m.pool.request, e.clock, now)...)
	}
	r.UnfairBudgets = e.shared.policy.UnfairBudgets
	return r
}

// appliedLimits describes a client's pool, its share and the given topic rules.
// The caller holds sharedState.mu.
func (s *sharedState) appliedLimits(user string, m membership, topics []*sharedLimit, k model.Kind, now int64) (limits []report.AppliedLimit) {
	if m.exempt {
		return nil
	}
	members := "all clients of " + user + " in no pool"
	if m.pool != nil {
		limits = m.pool.applied(m.pool.limits[k], s.clock, now)
	}
	if m.pool.hasShare() {
		members = m.pool.members()
	}
	if total := &s.totals[k]; total.rate > 0 {
		a := report.AppliedLimit{
			Quota: k.String(), Scope: report.ScopeBroker, Limit: total.rate * total.entryFraction(userWeight), Total: total.rate,
			Mode: report.ModeName(total.observe), Source: s.sourceOfTotal(k), SharedBy: members,
			PerUser: m.pool != nil && !m.pool.hasShare(),
		}
		if t := s.tenantOf(user, m.pool); t != nil {
			a.Limit = t.shares[k].current
			a.Utilisation = t.shares[k].traffic.Status(s.clock, now).Rate / a.Limit
		}
		limits = append(limits, a)
	}
	for _, l := range topics {
		limits = l.appendApplied(limits, "all clients of topics "+l.name, s.clock, now)
	}
	return limits
}

// members describes who shares the limits of p.
func (p *pool) members() string {
	if p.Stored != nil {
		return "all clients of tenant " + p.Name
	}
	return "all clients in pool " + p.Name
}

// applied describes a limit of p. The result has at most one element.
func (p *pool) applied(l *sharedLimit, c bucket.Clock, now int64) []report.AppliedLimit {
	limits := l.appendApplied(nil, p.members(), c, now)
	if len(limits) > 0 && p.Stored != nil {
		limits[0].Source = report.SourceOverride
	}
	return limits
}

// sourceOfTotal returns where the broker total of a direction is set.
func (s *sharedState) sourceOfTotal(k model.Kind) string {
	total := s.policy.Stored.Total()
	if rates := [...]float64{model.Produce: total.Produce, model.Fetch: total.Fetch}; rates[k] > 0 {
		return report.SourceOverride
	}
	return report.SourcePolicy
}

// appendApplied appends a description of l, unless it is unlimited.
func (l *sharedLimit) appendApplied(limits []report.AppliedLimit, sharedBy string, c bucket.Clock, now int64) []report.AppliedLimit {
	if !l.isLimited() {
		return limits
	}
	rate := l.bucket.ConfiguredRate()
	a := report.AppliedLimit{
		Quota: l.bucket.Kind().String(), Scope: l.scope, Name: l.name, Limit: rate, Utilisation: l.traffic.Status(c, now).Rate / rate,
		Mode: report.ModeName(l.observe.Load()), Source: report.SourcePolicy, SharedBy: sharedBy,
	}
	if l.bucket.Kind() == model.Request {
		a.Limit /= model.Percent
	}
	if burst := l.bucket.Burst(); burst != policy.DefaultBurst {
		a.BurstSeconds = burst.Seconds()
	}
	return append(limits, a)
}

// appliedLimits describes everything that limits a client in one direction: its enforced quota, its observed one,
// and its shared limits with the given topic rules. The caller holds sharedState.mu.
func (e *Enforcer) appliedLimits(c usage.Key, m membership, topics []*sharedLimit, k model.Kind, now int64) (all []report.AppliedLimit) {
	client := clientEntity(c.User, c.ClientID)
	e.mu.RLock()
	l := e.present().limits(client, &e.model.Keys[k])
	for _, x := range [...]value{l.enforced, l.observed} {
		if !x.isSet() {
			continue
		}
		owner := e.ownerOf(x, client)
		limit := report.AppliedLimit{
			Quota: k.String(), Scope: report.ScopeQuota, Limit: x.limit, Mode: report.ModeName(x.observed), Source: x.source,
			Level: e.levelOf(x), Entity: new(report.NameOf(x.entity)), SharedBy: model.SharedBy(owner), BurstSeconds: x.burst.Seconds(),
		}
		if x.observed {
			limit.Utilisation = e.observer.rate(peaks.TrialKey{Owner: owner, Kind: k}, e.clock, now) / x.limit
		} else if a := e.accounts.get(owner); a != nil && a.buckets[k] != nil {
			limit.Utilisation = a.buckets[k].Rates(a.buckets[k].Totals(), now).Units / x.limit
		}
		if !x.observed {
			limit.Expiry = e.expiryOf(&l)
		}
		all = append(all, limit)
	}
	e.mu.RUnlock()
	return append(all, e.shared.appliedLimits(c.User, m, topics, k, now)...)
}

// bindingLimits returns the values of ClientTraffic.Limit and Observed. The caller holds sharedState.mu.
func (e *Enforcer) bindingLimits(r *clientRecord, k model.Kind, now int64) (limit, observed *report.AppliedLimit) {
	cause, throttled := r.Causes.Longest(now, k)
	shared, _ := cause.Limit.(*sharedLimit)
	scope, name := shared.Scope()
	var topics []*sharedLimit
	if scope == report.ScopeTopic {
		topics = append(topics, shared)
	} else if last := r.State.lastTopic[k].Load(); last != nil {
		topics = append(topics, last)
	}
	tighter := func(best, l *report.AppliedLimit) *report.AppliedLimit {
		if best == nil || cmp.Or(cmp.Compare(l.Utilisation, best.Utilisation), cmp.Compare(best.Limit, l.Limit)) > 0 {
			return l
		}
		return best
	}
	var throttling, enforced *report.AppliedLimit
	all := e.appliedLimits(r.Key, r.State.membership, topics, k, now)
	for i := range all {
		switch l := &all[i]; {
		case l.Mode == policy.ModeObserve:
			observed = tighter(observed, l)
		case throttled && l.Scope == scope && l.Name == name:
			throttling = l
		default:
			enforced = tighter(enforced, l)
		}
	}
	return cmp.Or(throttling, enforced, observed), observed
}

// Scope implements usage.Limit. A nil limit stands for the client's own quota.
func (l *sharedLimit) Scope() (scope, name string) {
	if l != nil {
		return l.scope, l.name
	}
	return report.ScopeQuota, ""
}

// utilization returns the highest utilization of a binding limit in the directions
// in which the client has traffic. The caller holds sharedState.mu.
func (e *Enforcer) utilization(r *clientRecord, now int64) (highest float64) {
	for k := range model.Kind(model.Directions) {
		if r.Bytes[k].Status(e.clock, now).Rate == 0 {
			continue
		}
		limit, observed := e.bindingLimits(r, k, now)
		if limit != nil {
			highest = max(highest, limit.Utilisation, cmp.Or(observed, limit).Utilisation)
		}
	}
	return highest
}
