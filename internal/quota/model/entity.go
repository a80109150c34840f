package model

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
)

// Component is one part of an entity in a request or response.
type Component struct {
	Type string
	Name *string // nil: the default entity of the type
}

// Distinct removes repeated types, keeping the last name as Kafka does. The user model
// keeps them all and rejects the entity later.
func (m *Model) Distinct(all []Component) []Component {
	if m.usersOnly {
		return all
	}
	out := make([]Component, 0, len(all))
	at := make(map[string]int, len(all))
	for _, c := range all {
		if i, again := at[c.Type]; again {
			out[i] = c
			continue
		}
		at[c.Type] = len(out)
		out = append(out, c)
	}
	return out
}

// ParseEntity validates the components of an AlterClientQuotas entry.
func (m *Model) ParseEntity(components []Component) (kafka.Entity, *kafka.Error) {
	if len(components) == 0 {
		return kafka.Entity{}, kafka.Errorf(kafka.InvalidRequest, "an entity needs a component: %s", m.validComponents())
	}
	for _, c := range components {
		if !slices.Contains(m.types, c.Type) {
			return kafka.Entity{}, kafka.Errorf(kafka.InvalidRequest, "unhandled entity type %q", c.Type)
		}
		if c.Name != nil && *c.Name == "" {
			return kafka.Entity{}, kafka.Errorf(kafka.InvalidRequest, "empty %s unsupported: a name may not be empty", c.Type)
		}
	}
	e := EntityOf(components)
	switch {
	case m.usersOnly && (len(components) > 1 || e != kafka.UserEntity(e.User.Name)):
		return e, kafka.Errorf(kafka.InvalidRequest,
			"quotas for %s require starting the broker with %s; the user model supports only named users", FormatComponents(components), m.alternative)
	case e.IP.Present && len(components) > 1:
		return e, kafka.Errorf(kafka.InvalidRequest,
			"Invalid quota entity combination: ip cannot be combined with user or client-id (got %s)", FormatComponents(components))
	}
	return e, checkPrefix(components)
}

// MaxPrefix is the maximum length of a client ID prefix, in bytes. A prefix therefore matches a
// client ID if and only if it matches the result of TruncateClientID.
const MaxPrefix = maxOwnerName

var (
	errDefaultPrefix = kafka.Errorf(kafka.InvalidRequest, "client-id-prefix has no default (use the default client-id)")
	errIDAndPrefix   = kafka.Errorf(kafka.InvalidRequest, "client-id and client-id-prefix cannot be combined")
)

// checkPrefix validates the client-id-prefix among components, if there is one.
func checkPrefix(components []Component) *kafka.Error {
	for _, c := range components {
		switch {
		case c.Type != kafka.EntityClientIDPrefix:
		case c.Name == nil:
			return errDefaultPrefix
		case slices.ContainsFunc(components, func(other Component) bool { return other.Type == kafka.EntityClientID }):
			return errIDAndPrefix
		case len(*c.Name) > MaxPrefix:
			return kafka.Errorf(kafka.InvalidRequest,
				"the client-id-prefix %.64q~ has %d bytes, which exceeds the maximum of %d", *c.Name, len(*c.Name), MaxPrefix)
		}
	}
	return nil
}

func (m *Model) validComponents() string {
	if m.usersOnly {
		return "user with a name"
	}
	return "user, client-id, both, or ip"
}

// EntityOf converts components of known types to an entity.
func EntityOf(components []Component) kafka.Entity {
	var e kafka.Entity
	for _, c := range components {
		name := kafka.EntityName{Present: true, Default: true}
		if c.Name != nil {
			name = kafka.Named(*c.Name)
		}
		switch c.Type {
		case kafka.EntityUser:
			e.User = name
		case kafka.EntityClientID:
			e.ClientID = name
		case kafka.EntityClientIDPrefix:
			name.Prefix = true
			e.ClientID = name
		case kafka.EntityIP:
			e.IP = name
		}
	}
	return e
}

// FormatComponents formats components for an error message, for example `user "alice",
// client-default`.
func FormatComponents(components []Component) string {
	var parts []string
	for _, c := range components {
		if c.Name == nil {
			parts = append(parts, strings.TrimSuffix(c.Type, "-id")+"-default")
		} else {
			parts = append(parts, c.Type+" "+strconv.Quote(*c.Name))
		}
	}
	return strings.Join(parts, ", ")
}

// EntityKey returns a map key that does not depend on component order.
func EntityKey(components []Component) string {
	var parts []string
	for _, c := range components {
		if c.Name == nil {
			parts = append(parts, fmt.Sprintf("%q default", c.Type))
		} else {
			parts = append(parts, fmt.Sprintf("%q named %q", c.Type, *c.Name))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

// ComponentsOf returns the components of e in Kafka's order.
func ComponentsOf(e kafka.Entity) []Component {
	var out []Component
	add := func(kind string, name kafka.EntityName) {
		switch {
		case !name.Present:
		case name.Default:
			out = append(out, Component{Type: kind})
		default:
			out = append(out, Component{Type: kind, Name: &name.Name})
		}
	}
	add(kafka.EntityUser, e.User)
	add(e.ClientIDType(), e.ClientID)
	add(kafka.EntityIP, e.IP)
	return out
}
