package quota

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
)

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
	return e.rebuildBase(newBaseQuotas(&e.model, next, rates, e.base.policy))
}

func (e *Enforcer) setPolicyQuotas(quotas policy.BaseQuotas) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rebuildBase(newBaseQuotas(&e.model, e.base.users, e.base.userRates, quotas))
}

// rebuildBase applies a change to either file's quotas. Its results are those of
// SetCredentials. The caller holds mu.
func (e *Enforcer) rebuildBase(next *baseQuotas) (changed, hidden int) {
	last := e.base
	e.base = next
	effects := reloadLog{before: view{enforcer: e, base: last}, after: e.present()}
	now, differ, found := e.ticksOf(time.Now()), make([]*account, 0, next.count), 0
	// Every entity of last has an account. With many users each lookup by name misses the
	// CPU's caches, so the accounts are visited in allocation order and passed on.
	for _, a := range e.accounts.all {
		l, old := e.present().layersOf(a.owner, a.override), last.files(a.owner)
		if len(a.override) > 0 && l.overridesFile() {
			hidden++
		}
		if l.files[0].enforced != nil || l.files[1].enforced != nil {
			found++
		}
		if !l.files[0].enforcesSame(&old[0]) || !l.files[1].enforcesSame(&old[1]) {
			before := a.limits
			e.cacheLimits(a, &l)
			effects.consider(a, &l, before)
			differ = append(differ, a)
		}
	}
	if found < next.count {
		differ = e.addBaseAccounts(differ, &effects)
	}
	if len(differ) > 0 {
		e.accounts.listed.Store(nil)
	}
	// A file's burst can pass to an override of a stronger level.
	e.refresh(differ, last.longestBurst > 0 || next.longestBurst > 0, now)
	if last.observedCount > 0 || next.observedCount > 0 {
		e.endChangedTrials(effects.before, now)
		e.generation.Add(1)
	}
	effects.log()
	return len(differ), hidden
}

// addBaseAccounts creates the accounts that base quotas lack, and appends them to added.
func (e *Enforcer) addBaseAccounts(added []*account, effects *reloadLog) []*account {
	for entity := range e.base.entities {
		if e.accounts.get(entity) == nil {
			a, l := e.accounts.create(entity, e.model.LevelOf(entity)), e.present().layersOf(entity, nil)
			e.cacheLimits(a, &l)
			effects.consider(a, &l, a.limits)
			added = append(added, a)
		}
	}
	return added
}

// overridesFile reports whether the override hides a value of a file.
func (l *layers) overridesFile() bool {
	files := l.inFiles()
	for i := range l.model.Keys {
		k := &l.model.Keys[i]
		if inFile := files.own(k); inFile.isSet() && l.own(k).source != inFile.source {
			return true
		}
	}
	return false
}

// OverridesCredentials reports whether a lasting override gives a user another quota than the credentials file does.
func (e *Enforcer) OverridesCredentials(user string) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if e.overridden == 0 {
		return false
	}
	l := e.present().layers(kafka.UserEntity(user)).lasting()
	return slices.ContainsFunc(e.model.Keys, func(k model.Key) bool {
		inFile, found := l.files[0].enforced[k.Name]
		return found && l.own(&k).limit != inFile
	})
}

// useBaseAddress updates the address of an ip entity that has no override. Base
// quotas name only literal addresses. The caller holds mu.
func (e *Enforcer) useBaseAddress(entity kafka.Entity) {
	var address netip.Addr
	if e.base.has(entity) {
		address, _ = model.ParseAddress(entity.IP.Name)
	}
	e.setAddress(entity, address)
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
