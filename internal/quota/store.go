package quota

import (
	"context"
	"net/netip"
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
}

// Plan computes the settings to commit. stored returns the override of an entity
// in the state that the commit builds on. A Plan is repeatable: only the result
// of its last call counts.
type Plan func(stored func(kafka.Entity) model.Limits) []Setting

// Store is the source of truth for overrides. It passes every committed change,
// including those of other brokers, to Enforcer.Apply in commit order.
type Store interface {
	// Update commits the result of plan atomically and returns after it has
	// been applied to the local Enforcer. It calls plan on the caller's
	// goroutine, and again if another commit intervenes. It is safe for
	// concurrent use. Errors for the client are *kafka.Error.
	Update(ctx context.Context, plan Plan) error
	// Try is Update without the commit. It returns the error with which the Store
	// would reject the result of plan.
	Try(ctx context.Context, plan Plan) error
}

// SetStore makes Alter commit to s. Without a Store, overrides exist only in
// the Enforcer. Call it before the first Alter.
func (e *Enforcer) SetStore(s Store) { e.store = s }

// Apply activates committed overrides. Live buckets have their new rates when it
// returns. It ignores Options.OverrideMemory, so stored quotas always load.
func (e *Enforcer) Apply(now time.Time, settings []Setting) {
	e.mu.Lock()
	defer e.mu.Unlock()
	changed := make([]*account, 0, len(settings))
	for _, s := range settings {
		if e.model.LevelOf(s.Entity) == model.NoLevel {
			e.log.Warn("ignoring a stored quota: the quota model does not support its entity", zap.Stringer("entity", s.Entity))
			continue
		}
		a := e.setOverride(s)
		e.cacheLimits(a, e.base.get(s.Entity))
		e.accounts.relist(a)
		changed = append(changed, a)
	}
	e.refresh(changed, e.ticksOf(now))
}

// commit runs plan against the Store, or against the Enforcer's own overrides
// if there is none. With validateOnly it changes nothing.
func (e *Enforcer) commit(ctx context.Context, now time.Time, validateOnly bool, plan Plan) error {
	if e.store == nil && validateOnly {
		plan(e.localOverride)
		return nil
	}
	endWait := beginWait(ctx)
	if e.store != nil {
		run := e.store.Update
		if validateOnly {
			run = e.store.Try
		}
		defer func() { endWait() }()
		return run(ctx, func(stored func(kafka.Entity) model.Limits) []Setting {
			endWait() // planning counts as request time
			settings := plan(stored)
			endWait = beginWait(ctx)
			return settings
		})
	}
	e.alterMu.Lock()
	defer e.alterMu.Unlock()
	endWait()
	settings := plan(e.localOverride)
	if len(settings) > 0 && !e.model.Durable {
		e.warned.Do(func() {
			e.log.Warn("quotas set through the Kafka API are kept in memory and lost on restart; set quota.model=kafka to persist them")
		})
	}
	e.Apply(now, settings)
	return nil
}

func (e *Enforcer) localOverride(entity kafka.Entity) model.Limits {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.override(entity).Limits()
}

// setOverride replaces an entity's override without updating its buckets. The
// caller holds mu.
func (e *Enforcer) setOverride(s Setting) *account {
	a := e.accounts.get(s.Entity)
	if a == nil {
		a = e.accounts.create(s.Entity, e.model.LevelOf(s.Entity))
	}
	e.countOverride(a, -1)
	a.override = model.Pack(s.Limits)
	e.countOverride(a, +1)
	e.setAddress(s.Entity, s.Address)
	return a
}

// countOverride adds (sign +1) or subtracts (-1) an override from the totals.
func (e *Enforcer) countOverride(a *account, sign int) {
	if len(a.override) > 0 {
		e.overridden += sign
		e.overrideBytes += sign * overrideSize(a.owner, len(a.override))
	}
}
