package model

import (
	"iter"
	"slices"

	"kaasd/internal/kafka"
)

// Match types of a filter component (KIP-546).
const (
	MatchExact   int8 = 0
	MatchDefault int8 = 1
	MatchAny     int8 = 2 // named and default entities alike
)

// FilterComponent restricts one entity type.
type FilterComponent struct {
	Type  string
	Match int8
	Name  *string // only with MatchExact
}

// Filter selects the entities that match every component.
type Filter struct {
	Components []FilterComponent
	Strict     bool // exclude entities that have other component types
}

// CheckFilter returns the first error in component order.
func (m *Model) CheckFilter(f Filter) error {
	seen := map[string]bool{}
	for _, c := range f.Components {
		switch {
		case c.Type == "":
			return kafka.Errorf(kafka.InvalidRequest, "a filter component has an empty entity type")
		case seen[c.Type]:
			return kafka.Errorf(kafka.InvalidRequest, "the filter names entity type %s twice", c.Type)
		case !slices.Contains(m.types, c.Type):
			return kafka.Errorf(kafka.UnsupportedVersion, "custom entity type %q is not supported", c.Type)
		}
		seen[c.Type] = true
		if err := c.check(); err != nil {
			return err
		}
	}
	if seen[kafka.EntityClientID] && seen[kafka.EntityClientIDPrefix] {
		return errIDAndPrefix
	}
	if !m.usersOnly && seen[kafka.EntityIP] && len(seen) > 1 {
		return kafka.Errorf(kafka.InvalidRequest, "Invalid entity filter component combination: ip cannot be combined with user or client-id")
	}
	return nil
}

func (c FilterComponent) check() error {
	switch {
	case c.Match == MatchExact && c.Name == nil:
		return kafka.Errorf(kafka.InvalidRequest, "the filter asks for an exact %s without a name", c.Type)
	case c.Match == MatchDefault && c.Name != nil:
		return kafka.Errorf(kafka.InvalidRequest, "the filter asks for the default %s but names %q", c.Type, *c.Name)
	case c.Match == MatchDefault && c.Type == kafka.EntityClientIDPrefix:
		return errDefaultPrefix
	case c.Match == MatchAny && c.Name != nil:
		return kafka.Errorf(kafka.InvalidRequest, "the filter asks for any %s but names %q", c.Type, *c.Name)
	case c.Match < MatchExact || c.Match > MatchAny:
		return kafka.Errorf(kafka.InvalidRequest, "unknown match type %d of %s: 0 (exact), 1 (default) and 2 (any) are known", c.Match, c.Type)
	}
	return nil
}

// SelectEntities yields the entities that a valid filter selects. It visits all
// unless the filter names a single entity.
func (m *Model) SelectEntities(f Filter, all iter.Seq[kafka.Entity]) iter.Seq[kafka.Entity] {
	strict := m.strict && f.Strict
	if one, ok := f.singleEntity(); ok && strict {
		return slices.Values([]kafka.Entity{one})
	}
	return func(yield func(kafka.Entity) bool) {
		for entity := range all {
			selected := f.matches(entity) && (!strict || len(ComponentsOf(entity)) == len(f.Components))
			if selected && !yield(entity) {
				return
			}
		}
	}
}

// singleEntity returns the only entity that a strict filter can select. It reports false
// if a component has MatchAny.
func (f Filter) singleEntity() (kafka.Entity, bool) {
	parts := make([]Component, 0, len(f.Components))
	for _, c := range f.Components {
		if c.Match == MatchAny {
			return kafka.Entity{}, false
		}
		parts = append(parts, Component{Type: c.Type, Name: c.Name})
	}
	return EntityOf(parts), true
}

func (f Filter) matches(e kafka.Entity) bool {
	for _, c := range f.Components {
		name := nameOf(e, c.Type)
		switch {
		case !name.Present,
			c.Match == MatchExact && (name.Default || name.Name != *c.Name),
			c.Match == MatchDefault && !name.Default:
			return false
		}
	}
	return true
}

func nameOf(e kafka.Entity, kind string) kafka.EntityName {
	switch kind {
	case kafka.EntityUser:
		return e.User
	case e.ClientIDType():
		return e.ClientID
	case kafka.EntityIP:
		return e.IP
	}
	return kafka.EntityName{}
}
