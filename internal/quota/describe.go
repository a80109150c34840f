package quota

import (
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// Entry is an entity and its effective quotas, sorted by key.
type Entry struct {
	Components []model.Component
	Values     []model.Value
}

// Describe returns the matching entities and their effective quotas, sorted by name. A
// malformed filter fails with InvalidRequest, and an unknown entity type with
// UnsupportedVersion.
func (e *Enforcer) Describe(f model.Filter) ([]Entry, error) {
	if err := e.model.CheckFilter(f); err != nil {
		return nil, err
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	var entries []Entry
	for _, entity := range e.model.SelectEntities(f, e.entities) {
		if limits := e.effective(entity); len(limits) > 0 {
			entries = append(entries, Entry{Components: model.ComponentsOf(entity), Values: limits.Values()})
		}
	}
	return entries, nil
}

// entities returns every entity with a base quota or an override.
func (e *Enforcer) entities() []kafka.Entity {
	all := make([]kafka.Entity, 0, e.base.count+e.overridden)
	for entity := range e.base.entities {
		all = append(all, entity)
	}
	for _, a := range e.accounts.all {
		if len(a.override) > 0 && e.base.get(a.owner) == nil {
			all = append(all, a.owner)
		}
	}
	return all
}
