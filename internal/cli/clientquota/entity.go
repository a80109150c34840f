package clientquota

import (
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// EntityTypes lists Kafka's entity types and client-id-prefix, in display order.
var EntityTypes = []string{kafka.EntityUser, kafka.EntityClientID, kafka.EntityClientIDPrefix, kafka.EntityIP}

// Component is one part of an entity.
type Component struct {
	Type string  `json:"type"`
	Name *string `json:"name"` // nil for the default entity of the type
}

// Entity identifies the clients that a quota applies to. Unlike kafka.Entity, it
// can hold types that only other brokers support.
type Entity []Component

// User returns the entity of a named user.
func User(name string) Entity { return Entity{{kafka.EntityUser, &name}} }

// DefaultName returns the name of a type's default entity in flags and output,
// such as client-default.
func DefaultName(entityType string) string { return strings.TrimSuffix(entityType, "-id") + "-default" }

// ClientIDPrefix returns the name of e's client-id-prefix, or "".
func (e Entity) ClientIDPrefix() string {
	for _, c := range e {
		if c.Type == kafka.EntityClientIDPrefix && c.Name != nil {
			return *c.Name
		}
	}
	return ""
}

// String returns text such as "user alice, client-default". It does not escape
// non-printing characters.
func (e Entity) String() string {
	var parts []string
	for _, c := range e.sorted() {
		switch {
		case c.Name == nil:
			parts = append(parts, DefaultName(c.Type))
		case strings.Contains(*c.Name, ", client-"): // would read as two components
			parts = append(parts, c.Type+" "+strconv.Quote(*c.Name))
		default:
			parts = append(parts, c.Type+" "+*c.Name)
		}
	}
	return strings.Join(parts, ", ")
}

// Flags returns the command-line flags that select e.
func (e Entity) Flags() string {
	var flags []string
	for _, c := range e.sorted() {
		if c.Name == nil {
			flags = append(flags, "--"+DefaultName(c.Type))
		} else {
			flags = append(flags, "--"+c.Type, textfile.ShellQuote(*c.Name))
		}
	}
	return strings.Join(flags, " ")
}

// ID returns a map key for e that does not depend on the order of components.
func (e Entity) ID() string {
	var id []byte
	for _, c := range e.sorted() {
		id = strconv.AppendQuote(id, c.Type)
		if c.Name != nil {
			id = strconv.AppendQuote(append(id, '='), *c.Name)
		}
	}
	return string(id)
}

// sorted returns the components in display order, with unknown types last.
func (e Entity) sorted() Entity {
	rank := func(c Component) int {
		if i := slices.Index(EntityTypes, c.Type); i >= 0 {
			return i
		}
		return len(EntityTypes)
	}
	return slices.SortedStableFunc(slices.Values(e), func(x, y Component) int { return rank(x) - rank(y) })
}

// Compare orders entities for display: named entities before defaults, then
// users before client IDs before IP addresses.
func (e Entity) Compare(other Entity) int { return strings.Compare(e.sortKey(), other.sortKey()) }

func (e Entity) sortKey() string {
	var b strings.Builder
	for _, c := range e {
		if c.Name == nil {
			b.WriteString("\x02")
		}
	}
	for _, entityType := range EntityTypes {
		switch i := slices.IndexFunc(e, func(c Component) bool { return c.Type == entityType }); {
		case i < 0:
			b.WriteString("\x01")
		case e[i].Name == nil:
			b.WriteString("\x00\x01")
		default:
			b.WriteString("\x00\x00" + *e[i].Name + "\x00")
		}
	}
	return b.String()
}

// EntityOf converts the broker's form of an entity.
func EntityOf(e kafka.Entity) Entity {
	return report.Each(model.ComponentsOf(e), func(c model.Component) Component { return Component(c) })
}

// Kafka is the inverse of EntityOf. It returns the zero value for an entity that kaasd does not support.
func (e Entity) Kafka() kafka.Entity {
	m := model.Kafka(model.DefaultWindows())
	entity, err := m.ParseEntity(report.Each(e, func(c Component) model.Component { return model.Component(c) }))
	if err != nil {
		return kafka.Entity{}
	}
	return entity
}
