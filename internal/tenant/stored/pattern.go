package stored

import (
	"slices"
	"strings"
)

// pattern is a name or a prefix that belongs to a tenant.
type pattern struct {
	text     string
	isPrefix bool
	tenant   *Tenant
}

func (p pattern) matches(name string) bool {
	return name == p.text || p.isPrefix && strings.HasPrefix(name, p.text)
}

// overlaps reports whether some name matches both patterns.
func (p pattern) overlaps(other pattern) bool { return p.matches(other.text) || other.matches(p.text) }

func (p pattern) String() string {
	if p.isPrefix {
		return p.text + "*"
	}
	return p.text
}

// compare orders patterns by text, and a prefix before the same name.
func (p pattern) compare(other pattern) int {
	if p.text != other.text || p.isPrefix == other.isPrefix {
		return strings.Compare(p.text, other.text)
	}
	if p.isPrefix {
		return -1
	}
	return 1
}

// disjointPatterns returns the sorted patterns of users, without those that another covers.
func disjointPatterns(t *Tenant, users []string) []pattern {
	var all, kept []pattern
	for _, user := range users {
		text, isPrefix := strings.CutSuffix(user, "*")
		all = append(all, pattern{text, isPrefix, t})
	}
	slices.SortFunc(all, pattern.compare)
	for _, p := range all {
		if len(kept) == 0 || !kept[len(kept)-1].matches(p.text) {
			kept = append(kept, p)
		}
	}
	return kept
}

// index is a sorted list of patterns that do not overlap. It is immutable.
type index []pattern

// find returns the tenant with a pattern for name, or nil. Only the last pattern that does
// not sort after name can match: one between a matching prefix and name would overlap it.
func (x index) find(name string) *Tenant {
	i, found := slices.BinarySearchFunc(x, name, func(p pattern, name string) int { return strings.Compare(p.text, name) })
	if found {
		return x[i].tenant
	}
	if i > 0 && x[i-1].matches(name) {
		return x[i-1].tenant
	}
	return nil
}

// replace returns a copy without the patterns of old, and with the sorted patterns added.
func (x index) replace(old *Tenant, added []pattern) index {
	next := make(index, 0, len(x)+len(added))
	for _, p := range x {
		for len(added) > 0 && added[0].compare(p) < 0 {
			next = append(next, added[0])
			added = added[1:]
		}
		if p.tenant != old {
			next = append(next, p)
		}
	}
	return append(next, added...)
}
