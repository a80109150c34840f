package quota

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// An expiring value is in the Store in both models. It ends in two steps:
//
//  1. Each broker stops applying it at its time. That needs no commit, so it also happens while the
//     disk is full or etcd is down.
//  2. The controller removes it from the Store, so that a clock that is set back cannot revive it. Only the
//     controller does so, or any broker whose clock is ahead would end it for all.

// expiringValue is a stored expiring value, as this broker sees it. It ends when the wall clock reaches
// its End, or the monotonic clock its deadline. So it ends in time if the machine was suspended, and
// does not last longer if the clock is set back.
type expiringValue struct {
	model.Expiring
	deadline int64 // ticks
	ended    bool
}

// remaining returns the time until the value ends.
func (x *expiringValue) remaining(now, unixMilli int64) time.Duration {
	return min(bucket.ToDuration(x.deadline-now), time.Duration(x.End-unixMilli)*time.Millisecond)
}

// activeExpiring returns the expiring values that apply to an entity. The caller holds mu.
func (e *Enforcer) activeExpiring(entity kafka.Entity) []model.Expiring {
	return layers{model: &e.model, expiring: e.expiring[entity]}.activeExpiring()
}

func (l layers) activeExpiring() (active []model.Expiring) {
	for _, x := range l.expiring {
		if _, known := l.model.Key(x.Key); known && !x.ended {
			active = append(active, x.Expiring)
		}
	}
	return active
}

// setExpiring replaces an entity's expiring values, without updating its account. The caller holds mu.
func (e *Enforcer) setExpiring(entity kafka.Entity, stored []model.Expiring, now time.Time) {
	old := e.expiring[entity]
	e.overrideBytes += expiringSize(entity, len(stored)) - expiringSize(entity, len(old))
	delete(e.expiring, entity)
	for _, s := range stored {
		left := time.Duration(s.End-max(s.Start, now.UnixMilli())) * time.Millisecond
		x := expiringValue{Expiring: s, deadline: e.ticksOf(now) + bucket.ToTicks(left)}
		if i := slices.IndexFunc(old, func(o expiringValue) bool { return o.Expiring == s }); i >= 0 {
			x = old[i]
		} else if left <= 0 { // while the broker was stopped
			e.end(entity, &x)
		}
		e.expiring[entity] = append(e.expiring[entity], x)
	}
}

// end marks a value as ended. The caller holds mu, and updates the account.
func (e *Enforcer) end(entity kafka.Entity, x *expiringValue) {
	x.ended = true
	e.audit.Info("quota expired", zap.String("entity", entity.String()), zap.String("key", x.Key), zap.Float64("value", x.Value),
		zap.String("set_by", x.By), zap.Time("end", time.UnixMilli(x.End).UTC()))
}

// endExpired stops applying the values whose time has come. It returns how long the next one lasts, and
// whether the Store has values that have ended.
func (e *Enforcer) endExpired(now, unixMilli int64) (next time.Duration, hasEnded bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	next = math.MaxInt64
	var changed []*account
	for entity, values := range e.expiring {
		for i := range values {
			x := &values[i]
			left := x.remaining(now, unixMilli)
			switch {
			case x.ended:
			case left > 0:
				next = min(next, left)
			default:
				e.end(entity, x)
				changed = append(changed, e.updateOverridden(entity))
			}
			hasEnded = hasEnded || x.ended
		}
	}
	e.refresh(changed, false, now)
	return next, hasEnded
}

// withoutEnded returns the stored values that have not ended on this broker.
func (e *Enforcer) withoutEnded(s Setting) []model.Expiring {
	if len(s.Expiring) == 0 {
		return nil
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(s.Expiring), func(stored model.Expiring) bool {
		return slices.ContainsFunc(e.expiring[s.Entity], func(x expiringValue) bool { return x.ended && x.Expiring == stored })
	})
}

// removeEnded removes the values that have ended from the Store, if this broker is the controller.
func (e *Enforcer) removeEnded(ctx context.Context) error {
	if e.store == nil || !e.store.IsController() {
		return nil
	}
	e.mu.RLock()
	entities := slices.Collect(maps.Keys(e.expiring))
	e.mu.RUnlock()
	return e.store.Update(ctx, func(stored func(kafka.Entity) Setting) (settings []Setting) {
		for _, entity := range entities {
			s := stored(entity)
			if kept := e.withoutEnded(s); len(kept) < len(s.Expiring) && len(settings) < maxRemovals {
				s.Expiring = kept
				settings = append(settings, s)
			}
		}
		return settings
	})
}

// maxRemovals bounds the entities in one commit of removeEnded. The next one follows a second later.
const maxRemovals = 200

// runExpiry ends values until ctx ends. It looks once a second, for new values and for a jump of the clock.
func (e *Enforcer) runExpiry(ctx context.Context) {
	var removal sync.WaitGroup
	defer removal.Wait()
	var isRemoving atomic.Bool // a commit can take seconds, and must not delay the end of another value
	var failures limit.LogLimiter
	for ctx.Err() == nil {
		now := time.Now()
		next, hasEnded := e.endExpired(e.ticksOf(now), now.UnixMilli())
		if hasEnded && isRemoving.CompareAndSwap(false, true) {
			removal.Go(func() {
				defer isRemoving.Store(false)
				err := e.removeEnded(ctx)
				if err == nil || ctx.Err() != nil {
					return
				}
				if _, ok := failures.Allow("", "", time.Now()); ok {
					e.log.Warn("cannot remove quotas that have expired; they no longer apply", zap.Error(err))
				}
			})
		}
		ctxtime.Sleep(ctx, min(max(next, minExpiryInterval), time.Second))
	}
}

// minExpiryInterval lets values that end close together share one scan.
const minExpiryInterval = 50 * time.Millisecond
