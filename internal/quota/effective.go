package quota

import (
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// override returns the lasting quotas set for an entity through the API. The caller holds mu.
func (e *Enforcer) override(entity kafka.Entity) model.Packed {
	if a := e.accounts.get(entity); a != nil {
		return a.override
	}
	return nil
}

// logDroppedOverrides tells the operator what the next start will lack.
func (e *Enforcer) logDroppedOverrides() {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if e.overridden > 0 && !e.model.Durable {
		e.log.Warn("stopping drops the quotas that were set through the Kafka API (quota.model=kafka stores them)", zap.Int("overrides", e.overridden))
	}
}

// refresh updates accounts, buckets and mutes after cacheLimits has changed some accounts.
// With allLevels it also updates the buckets of stronger levels. The caller holds mu.
func (e *Enforcer) refresh(changed []*account, allLevels bool, now int64) {
	if len(changed) == 0 {
		return
	}
	for _, a := range changed {
		if model.IsNamed(a.owner.IP) && len(a.override) == 0 && len(e.activeExpiring(a.owner)) == 0 {
			e.useBaseAddress(a.owner)
		}
	}
	affected := affectedBy(changed)
	if allLevels {
		affected.firstLevel = 0
	}
	e.updateAffected(affected, now)
	for _, a := range changed {
		e.evictIfEmpty(a)
	}
	e.hasRequestQuotas.Store(e.countByKind[model.Request] > 0)
	e.generation.Add(1)
	for _, m := range e.meters {
		m.WakeClients(affected.includesClient)
	}
}

// cacheLimits stores the entity's own quotas in its account.
func (e *Enforcer) cacheLimits(a *account, l *layers) {
	e.countAccount(a, -1)
	clear(a.limits[:])
	a.configured = false
	for i := range e.model.Keys {
		k := &e.model.Keys[i]
		x := l.own(k)
		a.configured = a.configured || x.isSet()
		if x.isSet() && k.Enforced && k.ForIP == a.owner.IP.Present {
			a.limits[k.Kind] = k.Rate(x.limit)
		}
	}
	a.tracked = a.tracked || a.configured && a.hasLabels()
	e.countAccount(a, +1)
}

// countAccount adds (sign +1) or subtracts (-1) an account from the totals.
func (e *Enforcer) countAccount(a *account, sign int) {
	if a.configured {
		e.accounts.configured += sign
		e.countByLevel[a.level] += sign
		if id := a.owner.ClientID; id.Prefix {
			e.countByPrefix[a.level][len(id.Name)] += int32(sign)
		}
	}
	for k, rate := range a.limits {
		if rate > 0 {
			e.countByKind[k] += sign
		}
	}
}

// evictIfEmpty removes an account that has neither a quota nor a bucket.
func (e *Enforcer) evictIfEmpty(a *account) {
	empty := !a.configured && a.buckets == [model.Kinds]*bucket.Bucket{}
	if empty && e.accounts.get(a.owner) == a { // a change may list an account twice
		e.evict(a)
	}
}

// HasOverride reports whether a user has a lasting quota that was set through the API.
func (e *Enforcer) HasOverride(user string) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.overridden > 0 && len(e.override(kafka.UserEntity(user))) > 0
}
