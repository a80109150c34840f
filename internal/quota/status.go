package quota

import (
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// Status returns the matching entities that have a quota or a bucket, sorted by name.
func (e *Enforcer) Status(now time.Time, f report.StatusFilter) []report.EntityStatus {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.statuses(report.ByName(e.accounts.views, f, e.ticksOf(now)), now)
}

// Top is like Status, but orders entities as report.Top does.
func (e *Enforcer) Top(now time.Time, f report.StatusFilter) ([]report.EntityStatus, report.Summary) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	top, summary := report.Top(e.accounts.views, f, e.ticksOf(now))
	return e.statuses(top, now), summary
}

func (t *accounts) views(yield func(report.Account) bool) {
	for _, a := range t.all {
		if !yield(report.Account{Owner: &a.owner, Limits: &a.limits, Buckets: &a.buckets}) {
			return
		}
	}
}

func (e *Enforcer) statuses(selected []report.Account, now time.Time) []report.EntityStatus {
	entities := []report.EntityStatus{}
	for _, a := range selected {
		entities = append(entities, e.status(e.accounts.get(*a.Owner), now))
	}
	return entities
}

// Count returns the number of entities with a base quota or an override.
func (e *Enforcer) Count() int {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.accounts.configured
}

// CountObserved returns the number of entries with observed quotas in the files.
func (e *Enforcer) CountObserved() int {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.base.observedCount
}

func (e *Enforcer) status(a *account, now time.Time) report.EntityStatus {
	s := report.EntityStatus{Entity: report.NameOf(a.owner), Level: e.model.LevelName(a.level), Quotas: map[string]report.QuotaStatus{}}
	for i := range e.model.Keys {
		k := &e.model.Keys[i]
		q := report.QuotaStatus{Unit: k.Unit, Enforced: k.Enforced}
		limited := e.fillLimit(&q, a, k)
		b := a.buckets[k.Kind]
		counted := b != nil && b.HadLimit
		if counted {
			q.SetUsage(b, k, e.clock, now)
			s.MutedConnections += q.MutedConnections
		}
		if limited || counted {
			s.Quotas[k.Kind.String()] = q
		}
	}
	return s
}

// fillLimit sets the entity's own limit in q, or else the one its bucket inherits. It
// reports whether there is a limit.
func (e *Enforcer) fillLimit(q *report.QuotaStatus, a *account, k *model.Key) bool {
	own := func(of *account) value { return new(e.present().layersOf(of.owner, of.override)).own(k) }
	x := own(a)
	if !x.isSet() && a.buckets[k.Kind] != nil {
		if by := e.matchOwner(a.owner, k.Kind); by != nil {
			x = own(by)
		}
	}
	if x.isSet() {
		q.Limit, q.Level, q.Source = &x.limit, e.levelOf(x), x.source
	}
	return x.isSet()
}
