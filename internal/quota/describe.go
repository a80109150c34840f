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
func (e *Enforcer) Describe(f model.Filter) ([]Entry, error) { return e.describe(f, e.entities) }

// DescribeUsers is Describe, but searches only the defaults and the entities whose user matches
// a pattern; see sorted.List.Matching.
func (e *Enforcer) DescribeUsers(f model.Filter, users []string) ([]Entry, error) {
	return e.describe(f, func() []kafka.Entity {
		def := kafka.EntityName{Present: true, Default: true}
		entities := []kafka.Entity{{User: def}, {ClientID: def}, {User: def, ClientID: def}}
		for a := range e.accounts.byUser().Matching(func(a *account) string { return a.owner.User.Name }, users...) {
			entities = append(entities, a.owner)
		}
		return entities
	})
}

func (e *Enforcer) describe(f model.Filter, candidates func() []kafka.Entity) ([]Entry, error) {
	if err := e.model.CheckFilter(f); err != nil {
		return nil, err
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	var entries []Entry
	for _, entity := range e.model.SelectEntities(f, candidates) {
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
