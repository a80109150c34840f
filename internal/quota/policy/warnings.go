package policy

import (
	"fmt"
	"slices"
	"strings"
)

// Warnings describes the parts of a valid policy that probably have no effect.
func (p *Policy) Warnings() (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	checkUsers := func(where string, s Selector) {
		if slices.ContainsFunc(s.Users, func(u Pattern) bool { return strings.HasPrefix(string(u), "User:") }) {
			warn(`%s: user names are matched without the "User:" prefix`, where)
		}
	}
	checkUsers("exempt", p.Exempt)
	for i, pool := range p.Pools {
		where := fmt.Sprintf("pool %q", pool.Name)
		checkUsers(where, pool.Selector)
		if j := slices.IndexFunc(p.Pools[:i], func(earlier Pool) bool { return earlier.covers(&pool.Selector) }); j >= 0 {
			warn("%s: all of its clients belong to the earlier pool %q", where, p.Pools[j].Name)
		}
		if pool.Weight != 1 && p.Broker == (Budget{}) {
			warn("%s: weight has no effect without a broker total", where)
		}
	}
	return warnings
}

// covers reports whether s selects every client that o selects.
func (s *Selector) covers(o *Selector) bool {
	return coversAll(s.Users, o.Users) && coversAll(s.ClientIDs, o.ClientIDs)
}

func coversAll(outer, inner []Pattern) bool {
	if len(inner) == 0 {
		return allows(outer, "*")
	}
	return !slices.ContainsFunc(inner, func(p Pattern) bool { return !allows(outer, string(p)) })
}
