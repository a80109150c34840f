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
)

// effective returns an entity's override combined with its base quotas. The caller holds
// mu and must not modify the result.
func (e *Enforcer) effective(entity kafka.Entity) model.Limits {
	return e.model.Combine(e.override(entity).Limits(), e.base.get(entity))
}

// override returns the quotas set for an entity through the API. The caller holds mu.
func (e *Enforcer) override(entity kafka.Entity) model.Packed {
	if a := e.accounts.get(entity); a != nil {
		return a.override
	}
	return nil
}

// HasOverride reports whether a user has a quota that was set through the API.
func (e *Enforcer) HasOverride(user string) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return len(e.override(kafka.UserEntity(user))) > 0
}

// value returns one key of effective without allocating.
func (e *Enforcer) value(entity kafka.Entity, k *model.Key) (float64, bool) {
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
	override := e.override(entity)
	if _, exists := override.Get(k.Name); exists || e.model.OverridesAllKeys && len(override) > 0 {
		return report.SourceOverride
	}
	if _, exists := e.base.credentials(entity)[k.Name]; exists {
		return report.SourceBase
	}
	return report.SourcePolicy
}

// hidden returns the base value that an override hides.
func (e *Enforcer) hidden(entity kafka.Entity, k *model.Key) (float64, bool) {
	if e.source(entity, k) != report.SourceOverride {
		return 0, false
	}
	v, ok := e.base.get(entity)[k.Name]
	return v, ok
}

// SetBase atomically replaces the quotas from the credentials file. Live buckets have
// their new rates when it returns. It returns the number of users whose base quotas
// changed, and the number with a base quota hidden by an override.
// The caller must not modify the Limits afterwards.
func (e *Enforcer) SetBase(users map[string]model.Limits) (changed, hidden int) {
	next := e.readBase(users)
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rebuildBase(next)
}

// rebuildBase applies a change to either file's quotas. Its results are those of
// SetBase. The caller holds mu.
func (e *Enforcer) rebuildBase(users map[string]model.Limits) (changed, hidden int) {
	last, next := e.base, newBaseQuotas(users, e.policyQuotas)
	e.base = next
	differ := make([]kafka.Entity, 0, next.count)
	// Every entity of last has an account. Visiting accounts in allocation order saves
	// most cache misses in refresh.
	for _, a := range e.accounts.all {
		if len(a.override) > 0 && e.hides(a.owner) {
			hidden++
		}
		if !maps.Equal(next.get(a.owner), last.get(a.owner)) {
			differ = append(differ, a.owner)
		}
	}
	for entity := range next.entities {
		if e.accounts.get(entity) == nil && len(next.get(entity)) > 0 {
			differ = append(differ, entity)
		}
	}
	e.refresh(differ, e.ticksOf(time.Now()))
	return len(differ), hidden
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
	base := make(map[string]model.Limits, len(users))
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
		if len(limits) > 0 {
			base[user] = limits
		}
	}
	return base
}

// refresh updates accounts, buckets and mutes after the quotas of some entities have
// changed. The caller holds mu.
func (e *Enforcer) refresh(changed []kafka.Entity, now int64) {
	if len(changed) == 0 {
		return
	}
	for _, entity := range changed {
		e.cacheLimits(entity)
		if model.IsNamed(entity.IP) && len(e.override(entity)) == 0 {
			e.useBaseAddress(entity)
		}
	}
	scope := scopeOf(&e.model, changed)
	e.updateScope(scope, now)
	for _, entity := range changed {
		e.evictIfEmpty(entity)
	}
	e.hasRequestQuotas.Store(e.countByKind[model.Request] > 0)
	e.generation.Add(1)
	for _, m := range e.meters {
		m.WakeClients(scope.includesClient)
	}
}

// cacheLimits stores an entity's effective quotas in its account.
func (e *Enforcer) cacheLimits(entity kafka.Entity) {
	limits := e.effective(entity)
	a := e.accounts.get(entity)
	if a == nil {
		if len(limits) == 0 {
			return
		}
		a = e.accounts.create(entity, e.model.LevelOf(entity))
	}
	e.countAccount(a, -1)
	clear(a.limits[:])
	e.model.Enforced(func(k *model.Key) {
		if v, ok := limits[k.Name]; ok && k.ForIP == entity.IP.Present {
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
	}
	for k, rate := range a.limits {
		if rate > 0 {
			e.countByKind[k] += sign
		}
	}
}

// evictIfEmpty removes an account that has neither a quota nor a bucket.
func (e *Enforcer) evictIfEmpty(entity kafka.Entity) {
	a := e.accounts.get(entity)
	if a == nil {
		return
	}
	if !a.configured && a.buckets == ([model.Kinds]*bucket.Bucket{}) {
		e.evict(a)
	}
}
