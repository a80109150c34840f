package quota

import (
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// lasting returns an entity's override combined with its base quotas. The caller holds
// mu and must not modify the result.
func (e *Enforcer) lasting(entity kafka.Entity) model.Limits {
	return e.model.Combine(e.override(entity).Limits(), e.base.get(entity))
}

// override returns the lasting quotas set for an entity through the API. The caller holds mu.
func (e *Enforcer) override(entity kafka.Entity) model.Packed {
	if a := e.accounts.get(entity); a != nil {
		return a.override
	}
	return nil
}

// HasOverride reports whether a user has a lasting quota that was set through the API.
func (e *Enforcer) HasOverride(user string) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.overridden > 0 && len(e.override(kafka.UserEntity(user))) > 0
}

// logDroppedOverrides tells the operator what the next start will lack.
func (e *Enforcer) logDroppedOverrides() {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if e.overridden > 0 && !e.model.Durable {
		e.log.Warn("stopping drops the quotas that were set through the Kafka API (quota.model=kafka stores them)", zap.Int("overrides", e.overridden))
	}
}

// value returns the effective value of a key.
func (e *Enforcer) value(entity kafka.Entity, k *model.Key) (float64, bool) {
	if x := e.expiringValueOf(entity, k.Name); x != nil {
		return x.Value, true
	}
	return e.lastingValue(entity, k)
}

// lastingValue returns one key of lasting without allocating.
func (e *Enforcer) lastingValue(entity kafka.Entity, k *model.Key) (float64, bool) {
	if override := e.override(entity); len(override) > 0 {
		if v, exists := override.Get(k.Name); exists || e.model.OverridesAllKeys {
			return v, exists
		}
	}
	v, exists := e.base.get(entity)[k.Name]
	return v, exists
}

// source returns the origin of a key's effective value.
func (e *Enforcer) source(entity kafka.Entity, k *model.Key) string {
	if e.expiringValueOf(entity, k.Name) != nil {
		return report.SourceOverride
	}
	override := e.override(entity)
	if _, exists := override.Get(k.Name); exists || e.model.OverridesAllKeys && len(override) > 0 {
		return report.SourceOverride
	}
	if _, exists := e.base.credentials(entity)[k.Name]; exists {
		return report.SourceBase
	}
	return report.SourcePolicy
}

// burst returns the burst that a file gives an entity's effective quota, or 0. An override has the model's
// burst, so that it takes effect at once.
func (e *Enforcer) burst(entity kafka.Entity, k model.Kind) time.Duration {
	if k >= model.Directions || e.base.longestBurst == 0 || e.source(entity, &e.model.Keys[k]) == report.SourceOverride {
		return 0
	}
	return e.base.bursts(entity)[k]
}

// hidden returns the base value that an override hides.
func (e *Enforcer) hidden(entity kafka.Entity, k *model.Key) (float64, bool) {
	if e.source(entity, k) != report.SourceOverride {
		return 0, false
	}
	v, ok := e.base.get(entity)[k.Name]
	return v, ok
}

// SetCredentials atomically replaces the quotas from the credentials file. Live buckets have
// their new rates when it returns. It returns the number of users whose base quotas
// changed, and the number with a base quota hidden by an override.
//
// users holds the enforced quotas. rates holds the byte rates that are observed or have a burst. The
// caller must not modify either afterwards.
func (e *Enforcer) SetCredentials(users map[string]model.Limits, rates map[string]*tenant.Rates) (changed, hidden int) {
	next := e.readBase(users)
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rebuildBase(newBaseQuotas(next, rates, e.base.file))
}

// rebuildBase applies a change to either file's quotas. Its results are those of
// SetCredentials. The caller holds mu.
func (e *Enforcer) rebuildBase(next baseQuotas) (changed, hidden int) {
	last := e.base
	e.base = next
	if last.observedCount > 0 || next.observedCount > 0 {
		e.generation.Add(1)
	}
	now, differ, found := e.ticksOf(time.Now()), make([]*account, 0, next.count), 0
	// Every entity of last has an account. With many users each lookup by name misses the
	// CPU's caches, so the accounts are visited in allocation order and passed on.
	for _, a := range e.accounts.all {
		if len(a.override) > 0 && e.hides(a.owner) {
			hidden++
		}
		base := next.get(a.owner)
		if len(base) > 0 {
			found++
		}
		if !maps.Equal(base, last.get(a.owner)) || next.bursts(a.owner) != last.bursts(a.owner) {
			e.cacheLimits(a, base)
			differ = append(differ, a)
		}
	}
	if found < next.count {
		differ = e.addBaseAccounts(differ)
	}
	if len(differ) > 0 {
		e.accounts.listed.Store(nil)
	}
	e.refresh(differ, now)
	return len(differ), hidden
}

// addBaseAccounts creates the accounts that base quotas lack, and appends them to added.
func (e *Enforcer) addBaseAccounts(added []*account) []*account {
	for entity := range e.base.entities {
		if e.accounts.get(entity) != nil {
			continue
		}
		if base := e.base.get(entity); len(base) > 0 {
			a := e.accounts.create(entity, e.model.LevelOf(entity))
			e.cacheLimits(a, base)
			added = append(added, a)
		}
	}
	return added
}

// hides reports whether an override hides any base quota of entity.
func (e *Enforcer) hides(entity kafka.Entity) bool {
	return slices.ContainsFunc(e.model.Keys, func(k model.Key) bool {
		_, hidden := e.hidden(entity, &k)
		return hidden
	})
}

// readBase drops unknown keys, invalid values and zeros, which mean no quota.
func (e *Enforcer) readBase(users map[string]model.Limits) map[string]model.Limits {
	base := maps.Clone(users)
	for user, values := range users {
		limits := values // copied only to drop a key, because many users share one map
		for name, value := range values {
			if k, known := e.model.Key(name); known && !k.ForIP && value != 0 {
				err := k.Check(value)
				if err == nil {
					continue
				}
				e.log.Warn("base quota ignored", zap.String("principal", user), zap.String("error", err.Message))
			}
			limits = maps.Clone(limits)
			delete(limits, name)
		}
		if len(limits) == 0 {
			delete(base, user)
		} else if len(limits) < len(values) {
			base[user] = limits
		}
	}
	return base
}

// refresh updates accounts, buckets and mutes after cacheLimits has changed some accounts.
// The caller holds mu.
func (e *Enforcer) refresh(changed []*account, now int64) {
	if len(changed) == 0 {
		return
	}
	for _, a := range changed {
		if model.IsNamed(a.owner.IP) && len(a.override) == 0 && len(e.activeExpiring(a.owner)) == 0 {
			e.useBaseAddress(a.owner)
		}
	}
	affected := affectedBy(changed)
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

// cacheLimits stores the effective quotas in an account, given its base quotas.
func (e *Enforcer) cacheLimits(a *account, base model.Limits) {
	limits := e.model.Combine(a.override.Limits(), base).Overlay(e.activeExpiring(a.owner))
	e.countAccount(a, -1)
	clear(a.limits[:])
	e.model.Enforced(func(k *model.Key) {
		if v, ok := limits[k.Name]; ok && k.ForIP == a.owner.IP.Present {
			a.limits[k.Kind] = k.Rate(v)
		}
	})
	a.configured = len(limits) > 0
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
