package clientquota

import (
	"strings"

	"kaasd/internal/kafka"
)

// Level returns kaasd's name for the precedence level of e, such as user+client-default.
func (e Entity) Level() string {
	var parts []string
	for _, c := range e.sorted() {
		if c.Name == nil {
			parts = append(parts, DefaultName(c.Type))
		} else {
			parts = append(parts, c.Type)
		}
	}
	return strings.Join(parts, "+")
}

// ShadowedBy returns the entities that match every client of e and take precedence
// over it, highest first. A limit of e never applies if one of them has the same key.
func (e Entity) ShadowedBy() []Entity {
	if len(e) != 1 {
		return nil
	}
	anyUser, anyClient := Component{Type: kafka.EntityUser}, Component{Type: kafka.EntityClientID}
	switch c := e[0]; {
	case c.Type == kafka.EntityUser:
		return []Entity{{c, anyClient}}
	case c == anyClient:
		return []Entity{{anyUser, anyClient}, {anyUser}}
	case c.Type == kafka.EntityClientID, c.Type == kafka.EntityClientIDPrefix:
		return []Entity{{anyUser, c}, {anyUser, anyClient}, {anyUser}}
	}
	return nil
}

// IsUser reports whether e consists of one named user.
func (e Entity) IsUser() bool { return e.Level() == kafka.EntityUser }

// Overlaps reports whether one client can match both e and other.
func (e Entity) Overlaps(other Entity) bool {
	for _, x := range e {
		for _, y := range other {
			if x.excludes(y) || y.excludes(x) {
				return false
			}
		}
	}
	return true
}

func (c Component) excludes(other Component) bool {
	switch {
	case c.Type == kafka.EntityIP && other.Type != kafka.EntityIP: // they share no key
		return true
	case c.Name == nil || other.Name == nil:
		return false
	case c.Type == kafka.EntityClientIDPrefix && other.Type == c.Type:
		return !strings.HasPrefix(*c.Name, *other.Name) && !strings.HasPrefix(*other.Name, *c.Name)
	case c.Type == kafka.EntityClientIDPrefix && other.Type == kafka.EntityClientID:
		return !strings.HasPrefix(*other.Name, *c.Name)
	}
	return c.Type == other.Type && *c.Name != *other.Name
}
