package stored

import (
	"slices"
	"strings"
)

// MaxTenants is the maximum number of stored tenants.
const MaxTenants = 1000

// Set holds the stored tenants and the stored broker total. It is immutable, and a nil Set is
// empty. Lookups do not allocate.
type Set struct {
	tenants    []*Tenant // sorted by name
	users      index
	prefixes   index
	total      Total
	superUsers []string
}

// NewSet returns an empty Set in which superUsers are never members.
func NewSet(superUsers []string) *Set { return &Set{superUsers: superUsers} }

// All returns the tenants, sorted by name. The slice must not be modified.
func (s *Set) All() []*Tenant {
	if s == nil {
		return nil
	}
	return s.tenants
}

// Position returns the index of a tenant in All, or where it would be.
func (s *Set) Position(name string) (int, bool) {
	return slices.BinarySearchFunc(s.All(), name, func(t *Tenant, name string) int { return strings.Compare(t.Name, name) })
}

// Get returns the tenant with a name, or nil.
func (s *Set) Get(name string) *Tenant {
	if i, found := s.Position(name); found {
		return s.tenants[i]
	}
	return nil
}

// OfUser returns the tenant that a user is a member of, or nil.
func (s *Set) OfUser(user string) *Tenant {
	if s == nil {
		return nil
	}
	t := s.users.find(user)
	if t == nil || s.IsSuperUser(user) {
		return nil
	}
	return t
}

// OfName returns the tenant that owns a topic, group or transactional ID, or nil.
func (s *Set) OfName(name string) *Tenant {
	if s == nil {
		return nil
	}
	return s.prefixes.find(name)
}

// OwnerOf is OfName for output. It returns the tenant's name, or "".
func (s *Set) OwnerOf(name string) string {
	if t := s.OfName(name); t != nil {
		return t.Name
	}
	return ""
}

// IsSuperUser reports whether a user was passed to NewSet.
func (s *Set) IsSuperUser(user string) bool { return s != nil && slices.Contains(s.superUsers, user) }

// SuperUsers returns the users that were passed to NewSet. The slice must not be modified.
func (s *Set) SuperUsers() []string {
	if s == nil {
		return nil
	}
	return s.superUsers
}

// Total returns the stored keys of the broker total.
func (s *Set) Total() Total {
	if s == nil {
		return Total{}
	}
	return s.total
}

func (s *Set) clone() *Set {
	if s == nil {
		return &Set{}
	}
	next := *s
	return &next
}

// WithTotal returns a copy with another broker total.
func (s *Set) WithTotal(total Total) *Set {
	next := s.clone()
	next.total = total
	return next
}

// With returns a copy in which t, which comes from Load or Parse, replaces the tenant with a name.
// A nil t deletes it. One request can move a user between tenants, so With allows conflicts:
// call Check once all of its tenants are in the Set.
func (s *Set) With(name string, t *Tenant) *Set {
	next := s.clone()
	old := s.Get(name)
	i, _ := s.Position(name)
	next.tenants = slices.Clone(next.tenants)
	if old != nil {
		next.tenants = slices.Delete(next.tenants, i, i+1)
	}
	var users, prefixes []pattern
	if t != nil {
		next.tenants = slices.Insert(next.tenants, i, t)
		users = t.patterns
		if t.Prefix != "" {
			prefixes = []pattern{{t.Prefix, true, t}}
		}
	}
	next.users = next.users.replace(old, users)
	next.prefixes = next.prefixes.replace(old, prefixes)
	return next
}

// Check returns InvalidConfig if t, which is in the Set, shares a user or a name with
// another tenant. The error names that tenant.
func (s *Set) Check(t *Tenant) error {
	for _, other := range s.users {
		if other.tenant == t {
			continue
		}
		if i := slices.IndexFunc(t.patterns, other.overlaps); i >= 0 {
			return Invalid(ConfigName(t.Name, KeyUsers), "%q overlaps %q of tenant %q, but a user can belong to only one tenant",
				t.patterns[i], other, other.tenant.Name)
		}
	}
	for _, other := range s.prefixes {
		if other.tenant != t && t.Prefix != "" && prefixesOverlap(t.Prefix, other.text) {
			return Invalid(ConfigName(t.Name, KeyPrefix), `%q overlaps the prefix %q of tenant %q (no prefix may begin another; "." and "_" count as equal)`,
				t.Prefix, other.text, other.tenant.Name)
		}
	}
	return nil
}
