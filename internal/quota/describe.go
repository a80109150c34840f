package quota

import (
	"iter"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// Entry is an entity and its effective quotas, sorted by key.
type Entry struct {
	Components []model.Component
	Values     []model.Value
	Expiring   []model.Expiring // only from DescribeLayers
}

// Describe returns the matching entities and their effective quotas, sorted by name. A
// malformed filter fails with InvalidRequest, and an unknown entity type with
// UnsupportedVersion.
func (e *Enforcer) Describe(f model.Filter) ([]Entry, error) { return e.DescribeUsers(f, nil) }

// DescribeUsers is Describe, but unless users is nil, it searches only the defaults and the entities
// whose user matches a pattern; see sorted.List.Matching.
func (e *Enforcer) DescribeUsers(f model.Filter, users []string) ([]Entry, error) {
	return e.describe(f, users, func(l layers) Entry { return Entry{Values: l.effective().Values()} })
}

// DescribeLayers is DescribeUsers, but returns the expiring values apart from those beneath.
func (e *Enforcer) DescribeLayers(f model.Filter, users []string) ([]Entry, error) {
	return e.describe(f, users, func(l layers) Entry {
		return Entry{Values: l.lasting().effective().Values(), Expiring: l.activeExpiring()}
	})
}

func (e *Enforcer) describe(f model.Filter, users []string, entryOf func(layers) Entry) ([]Entry, error) {
	if err := e.model.CheckFilter(f); err != nil {
		return nil, err
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	var entries []Entry
	for _, entity := range slices.SortedFunc(e.model.SelectEntities(f, e.entities(users)), model.CompareEntities) {
		if entry := entryOf(e.present().layers(entity)); len(entry.Values)+len(entry.Expiring) > 0 {
			entry.Components = model.ComponentsOf(entity)
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// CountMatches returns how many entries DescribeUsers returns at most, without building them.
func (e *Enforcer) CountMatches(f model.Filter, users []string) (n int) {
	if e.model.CheckFilter(f) != nil {
		return 0
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	for range e.model.SelectEntities(f, e.entities(users)) {
		n++
	}
	return n
}

// entities yields the entities that DescribeUsers searches.
func (e *Enforcer) entities(users []string) iter.Seq[kafka.Entity] {
	if users == nil {
		return e.allEntities
	}
	return func(yield func(kafka.Entity) bool) {
		def := kafka.EntityName{Present: true, Default: true}
		for _, entity := range []kafka.Entity{{User: def}, {ClientID: def}, {User: def, ClientID: def}} {
			if !yield(entity) {
				return
			}
		}
		for a := range e.accounts.byUser().Matching(func(a *account) string { return a.owner.User.Name }, users...) {
			if !yield(a.owner) {
				return
			}
		}
	}
}

// allEntities yields every entity with a base quota or an override.
func (e *Enforcer) allEntities(yield func(kafka.Entity) bool) {
	for entity := range e.base.entities {
		if !yield(entity) {
			return
		}
	}
	for _, a := range e.accounts.all {
		onlyOverridden := a.configured && !e.base.has(a.owner)
		if onlyOverridden && !yield(a.owner) {
			return
		}
	}
}
