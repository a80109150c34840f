package policy

import (
	"fmt"
	"slices"
	"strings"
)

// putEnforcedPoolsFirst lets the enforced pools match before the observed ones, or observing a pool would lift
// the limits of its clients. It returns a warning for each observed pool that has lost clients that way.
func (p *Policy) putEnforcedPoolsFirst() (warnings []string) {
	users, clientIDs := newPatternIndex(), newPatternIndex()
	var enforced, observed []Pool
	for i, pool := range slices.Backward(p.Pools) {
		if !pool.Observe {
			users.add(len(p.Pools)-i, orAll(pool.Users))
			clientIDs.add(len(p.Pools)-i, orAll(pool.ClientIDs))
			enforced = append(enforced, pool)
			continue
		}
		observed = append(observed, pool)
		var sets []positions // listing all pools for each "*" would make a large file slow
		if !slices.Contains(orAll(pool.ClientIDs), "*") {
			sets = append(sets, clientIDs.overlapping(pool.ClientIDs))
		}
		if !slices.Contains(orAll(pool.Users), "*") || len(sets) == 0 {
			sets = append(sets, users.overlapping(orAll(pool.Users)))
		}
		if fromEnd, found := firstInAll(sets); found {
			warnings = append(warnings, fmt.Sprintf("pool %q is only observed, so it does not count the clients of the enforced pool %q",
				pool.Name, p.Pools[len(p.Pools)-fromEnd].Name))
		}
	}
	p.Pools = append(observed, enforced...)
	slices.Reverse(p.Pools)
	slices.Reverse(warnings)
	return warnings
}

// overlapping returns the pools that have a pattern for any name that one of the given patterns matches.
func (x *patternIndex) overlapping(patterns []Pattern) (found positions) {
	for _, p := range patterns {
		text, isPrefix := p.Prefix()
		for _, list := range x.find(text).lists {
			found.add(list)
		}
		if !isPrefix {
			continue
		}
		for _, byName := range []map[string][]int{x.exact, x.prefixes} {
			for name, list := range byName {
				if strings.HasPrefix(name, text) {
					found.add(list)
				}
			}
		}
	}
	return found
}
