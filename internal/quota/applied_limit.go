package quota

import (
	"time"

	"kaasd/internal/quota/policy"
)

// AppliedLimit is a byte rate limit that applies to a client.
type AppliedLimit struct {
	Quota       string      `json:"quota"` // produce, fetch
	Scope       string      `json:"scope"`
	Name        string      `json:"name,omitempty"`  // of the pool or topic rule
	Limit       float64     `json:"limit"`           // for ScopeBroker, the tenant's current share
	Total       float64     `json:"total,omitempty"` // only for ScopeBroker
	Utilisation float64     `json:"utilisation"`     // by all clients that share the limit
	Mode        string      `json:"mode"`
	Source      string      `json:"source"`
	Level       string      `json:"level,omitempty"`  // only for ScopeQuota
	Entity      *EntityName `json:"entity,omitempty"` // only for ScopeQuota: where it is set
	SharedBy    string      `json:"shared_by"`
}

// SharedResolution lists what the policy applies to a client besides its own quotas.
type SharedResolution struct {
	Pool           string         `json:"pool,omitempty"`
	Exempt         bool           `json:"exempt,omitempty"`
	MaxConnections int            `json:"max_connections,omitempty"` // if enforced
	Shared         []AppliedLimit `json:"shared,omitempty"`
}

// ResolveShared returns a client's pool, its share of the broker total and all topic
// rules.
func (e *Enforcer) ResolveShared(user, clientID string) SharedResolution {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	m, now := e.shared.match(clientKey{user: user, clientID: clientID}), e.ticksOf(time.Now())
	r := SharedResolution{Exempt: m.exempt}
	if m.pool != nil {
		r.Pool = m.pool.Name
		if !m.pool.Observe {
			r.MaxConnections = m.pool.MaxConnections
		}
	}
	for k := range Kind(directions) {
		var topics []*sharedLimit
		for _, t := range e.shared.topics {
			topics = append(topics, t.limits[k])
		}
		r.Shared = append(r.Shared, e.shared.appliedLimits(user, m, topics, k, now)...)
	}
	return r
}

// appliedLimits describes a client's pool, its share and the given topic rules.
// The caller holds sharedState.mu.
func (s *sharedState) appliedLimits(user string, m membership, topics []*sharedLimit, k Kind, now int64) (limits []AppliedLimit) {
	if m.exempt {
		return nil
	}
	members := "all clients of " + user + " in no pool"
	if m.pool != nil {
		members = "all clients in pool " + m.pool.Name
		limits = m.pool.limits[k].appendApplied(limits, members, s.clock, now)
	}
	if total := &s.totals[k]; total.rate > 0 {
		a := AppliedLimit{
			Quota: k.String(), Scope: ScopeBroker, Limit: total.rate * total.entryFraction(userWeight), Total: total.rate,
			Mode: modeName(total.observe), Source: sourcePolicy, SharedBy: members,
		}
		if t := s.tenantOf(user, m.pool); t != nil {
			a.Limit = t.shares[k].current
			a.Utilisation = t.shares[k].traffic.status(s.clock, now).Rate / a.Limit
		}
		limits = append(limits, a)
	}
	for _, l := range topics {
		limits = l.appendApplied(limits, "all clients of topics "+l.name, s.clock, now)
	}
	return limits
}

// appendApplied appends a description of l, unless it is unlimited.
func (l *sharedLimit) appendApplied(limits []AppliedLimit, sharedBy string, c clock, now int64) []AppliedLimit {
	if !l.isLimited() {
		return limits
	}
	rate := l.bucket.configuredRate()
	return append(limits, AppliedLimit{
		Quota: l.bucket.kind().String(), Scope: l.scope, Name: l.name, Limit: rate, Utilisation: l.traffic.status(c, now).Rate / rate,
		Mode: modeName(l.observe.Load()), Source: sourcePolicy, SharedBy: sharedBy,
	})
}

func modeName(observe bool) string {
	if observe {
		return policy.ModeObserve
	}
	return policy.ModeEnforce
}

// ownLimit describes a client's own quota. The result has at most one element.
func (e *Enforcer) ownLimit(c clientKey, k Kind, now int64) []AppliedLimit {
	e.mu.RLock()
	defer e.mu.RUnlock()
	by := e.matchClient(c.user, c.clientID)[k]
	if by == nil {
		return nil
	}
	owner := e.model.ownerFor(by.owner, c.user, c.clientID)
	limit := AppliedLimit{
		Quota: k.String(), Scope: ScopeQuota, Limit: by.limits[k], Mode: policy.ModeEnforce, Source: e.source(by.owner, &e.model.keys[k]),
		Level: e.model.levelName(by.level), Entity: new(entityName(by.owner)), SharedBy: sharedBy(owner),
	}
	if a := e.accounts.get(owner); a != nil && a.buckets[k] != nil {
		b := a.buckets[k]
		limit.Utilisation = b.rates(b.totals(), now).units / limit.Limit
	}
	return []AppliedLimit{limit}
}

// bindingLimit returns the value of ClientTraffic.Limit. The caller holds sharedState.mu.
func (e *Enforcer) bindingLimit(r *clientRecord, k Kind, now int64) (best *AppliedLimit) {
	limits := append(e.ownLimit(r.clientKey, k, now), e.shared.appliedLimits(r.user, r.limits.membership, r.limits.recentTopics(k), k, now)...)
	throttled := r.bytes[k].throttledWithin(RateWindow, now)
	scope, name := ScopeQuota, ""
	if l := r.limits.throttledBy[k].Load(); l != nil {
		scope, name = l.scope, l.name
	}
	for i := range limits {
		switch l := &limits[i]; {
		case throttled && l.Scope == scope && l.Name == name:
			return l
		case best == nil, l.Utilisation > best.Utilisation, l.Utilisation == best.Utilisation && l.Limit < best.Limit:
			best = l
		}
	}
	return best
}

// recentTopics returns the topic rules that last throttled and last charged a client.
func (c *clientLimits) recentTopics(k Kind) (limits []*sharedLimit) {
	by := c.throttledBy[k].Load()
	if by != nil && by.scope == ScopeTopic {
		limits = append(limits, by)
	}
	if last := c.lastTopic[k].Load(); last != nil && last != by {
		limits = append(limits, last)
	}
	return limits
}

// utilization returns the highest utilization of a binding limit in the directions
// in which the client has traffic. The caller holds sharedState.mu.
func (e *Enforcer) utilization(r *clientRecord, now int64) (highest float64) {
	for k := range Kind(directions) {
		if r.bytes[k].status(e.clock, now).Rate == 0 {
			continue
		}
		if l := e.bindingLimit(r, k, now); l != nil {
			highest = max(highest, l.Utilisation)
		}
	}
	return highest
}
