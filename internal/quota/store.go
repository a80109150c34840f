package quota

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// Setting is the complete override of one entity.
type Setting struct {
	Entity kafka.Entity
	Limits model.Limits // empty removes the override
	// Address is what the name of an ip entity resolved to when it was set.
	Address netip.Addr
	// Expiring lies over Limits and the base quotas. It has each key at most once.
	Expiring []model.Expiring
}

// Plan computes the settings to commit. stored returns the override of an entity
// in the state that the commit builds on. A Plan is repeatable: only the result
// of its last call counts.
type Plan func(stored func(kafka.Entity) Setting) []Setting

// Store is the source of truth for overrides. It passes every committed change,
// including those of other brokers, to Enforcer.Apply in commit order. If the model is not
// durable, only the expiring values are stored, and the Store calls Enforcer.ApplyExpiring instead.
type Store interface {
	// Update commits the result of plan atomically and returns after it has
	// been applied to the local Enforcer. It calls plan on the caller's
	// goroutine, and again if another commit intervenes. It is safe for
	// concurrent use. Errors for the client are *kafka.Error.
	Update(ctx context.Context, plan Plan) error
	// Try is Update without the commit. It returns the error with which the Store
	// would reject the result of plan.
	Try(ctx context.Context, plan Plan) error
	// CheckExpiring returns an error if a broker of the cluster could not read an expiring value.
	CheckExpiring(ctx context.Context) error
	// IsController reports whether this broker is the one that removes values that have ended.
	IsController() bool
}

// SetStore makes Alter commit to s. Without a Store, overrides exist only in
// the Enforcer. Call it before the first Alter.
func (e *Enforcer) SetStore(s Store) { e.store = s }

// Apply activates committed overrides. Live buckets have their new rates when it
// returns. It ignores Options.OverrideMemory, so stored quotas always load.
func (e *Enforcer) Apply(now time.Time, settings []Setting) {
	e.applyEach(now, settings, func(s Setting) {
		e.setOverride(s)
		e.setExpiring(s.Entity, s.Expiring, now)
	})
}

// ApplyExpiring is Apply for only the expiring values of the settings.
func (e *Enforcer) ApplyExpiring(now time.Time, settings []Setting) {
	e.mu.RLock()
	settings = slices.DeleteFunc(slices.Clone(settings), func(s Setting) bool { return len(s.Expiring)+len(e.expiring[s.Entity]) == 0 })
	e.mu.RUnlock()
	e.applyEach(now, settings, func(s Setting) { e.setExpiring(s.Entity, s.Expiring, now) })
}

func (e *Enforcer) applyEach(now time.Time, settings []Setting, set func(Setting)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	changed := make([]*account, 0, len(settings))
	for _, s := range settings {
		if e.model.LevelOf(s.Entity) == model.NoLevel {
			e.log.Warn("ignoring a stored quota: the quota model does not support its entity", zap.Stringer("entity", s.Entity))
			continue
		}
		set(s)
		changed = append(changed, e.updateOverridden(s.Entity))
	}
	e.refresh(changed, false, e.ticksOf(now))
}

// updateOverridden updates an account after a change of its override. The caller holds mu, and calls refresh.
func (e *Enforcer) updateOverridden(entity kafka.Entity) *account {
	a := e.ensureAccount(entity)
	e.cacheLimits(a, new(e.present().layersOf(entity, a.override)))
	e.accounts.relist(a)
	return a
}

func (e *Enforcer) ensureAccount(entity kafka.Entity) *account {
	if a := e.accounts.get(entity); a != nil {
		return a
	}
	return e.accounts.create(entity, e.model.LevelOf(entity))
}

// commit runs plan against the Store if isStored is set and there is one. Otherwise it runs it against
// the Enforcer's own overrides. With validateOnly it changes nothing.
func (e *Enforcer) commit(ctx context.Context, now time.Time, isStored, validateOnly bool, plan Plan) error {
	isStored = isStored && e.store != nil
	if isStored && e.model.Durable {
		return e.commitToStore(ctx, validateOnly, plan)
	}
	if !validateOnly {
		endWait := beginWait(ctx)
		e.alterMu.Lock()
		defer e.alterMu.Unlock()
		endWait()
	}
	var settings []Setting
	if isStored {
		err := e.commitToStore(ctx, validateOnly, func(stored func(kafka.Entity) Setting) []Setting {
			settings = plan(func(entity kafka.Entity) Setting {
				return Setting{Entity: entity, Limits: e.localOverride(entity).Limits, Expiring: stored(entity).Expiring}
			})
			return expiringChanges(settings, stored)
		})
		if err != nil {
			return err
		}
	} else {
		settings = plan(e.localOverride)
	}
	switch {
	case validateOnly:
		return nil
	case e.store == nil:
		e.Apply(now, settings)
	default:
		e.applyEach(now, settings, e.setOverride)
	}
	if !e.model.Durable && slices.ContainsFunc(settings, func(s Setting) bool { return len(s.Limits) > 0 }) {
		e.warned.Do(func() {
			e.log.Warn("quotas set through the Kafka API are kept in memory and lost on restart; set quota.model=kafka to persist them")
		})
	}
	return nil
}

func (e *Enforcer) commitToStore(ctx context.Context, validateOnly bool, plan Plan) error {
	run := e.store.Update
	if validateOnly {
		run = e.store.Try
	}
	endWait := beginWait(ctx)
	defer func() { endWait() }()
	return run(ctx, func(stored func(kafka.Entity) Setting) []Setting {
		endWait() // planning counts as request time
		settings := plan(stored)
		endWait = beginWait(ctx)
		return settings
	})
}

// expiringChanges returns the part of settings that a model which is not durable stores. It keeps the
// lasting values that the other model has stored.
func expiringChanges(settings []Setting, stored func(kafka.Entity) Setting) (changes []Setting) {
	for _, next := range settings {
		if s := stored(next.Entity); !slices.Equal(s.Expiring, next.Expiring) {
			s.Expiring = next.Expiring
			changes = append(changes, s)
		}
	}
	return changes
}

func (e *Enforcer) localOverride(entity kafka.Entity) Setting {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return Setting{Entity: entity, Limits: e.override(entity).Limits(), Expiring: e.activeExpiring(entity)}
}

// setOverride replaces an entity's lasting override without updating its buckets. The
// caller holds mu.
func (e *Enforcer) setOverride(s Setting) {
	a := e.ensureAccount(s.Entity)
	e.countOverride(a, -1)
	a.override = model.Pack(s.Limits)
	e.countOverride(a, +1)
	e.setAddress(s.Entity, s.Address)
}

// countOverride adds (sign +1) or subtracts (-1) an override from the totals.
func (e *Enforcer) countOverride(a *account, sign int) {
	if len(a.override) > 0 {
		e.overridden += sign
		e.overrideBytes += sign * overrideSize(a.owner, len(a.override))
	}
}
