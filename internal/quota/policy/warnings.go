package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/tenant"
)

// regexpLike matches patterns such as ".*", "logs-.*" and "^logs", but not the
// plausible prefix "logs.*".
var regexpLike = regexp.MustCompile(`^\^|(^|[-_.])\.[*+]$`)

// Warnings describes the parts of a valid policy that probably have no effect or
// do not mean what was typed.
func (p *Policy) Warnings() (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	warnings = slices.Clone(p.Doubts)
	checkPatterns := func(where string, patterns ...Pattern) {
		if i := slices.IndexFunc(patterns, func(p Pattern) bool { return regexpLike.MatchString(string(p)) }); i >= 0 {
			warn("%s: %q is not a regular expression; only a trailing * is special", where, patterns[i])
		}
	}
	checkSelector := func(where string, s Selector) {
		if slices.ContainsFunc(s.Users, func(u Pattern) bool { return strings.HasPrefix(string(u), "User:") }) {
			warn(`%s: user names are matched without the "User:" prefix`, where)
		}
		if slices.ContainsFunc(s.Users, func(u Pattern) bool { return u != "ANONYMOUS" && strings.EqualFold(string(u), "ANONYMOUS") }) {
			warn("%s: user names are case-sensitive; unauthenticated clients are ANONYMOUS", where)
		}
		checkPatterns(where, slices.Concat(s.Users, s.ClientIDs)...)
	}
	checkSelector("exempt", p.Exempt)
	index := NewPoolIndex(p)
	for i, pool := range p.Pools {
		where := fmt.Sprintf("pool %q", pool.Name)
		checkSelector(where, pool.Selector)
		checkPatterns(where, pool.Topics...)
		if j, found := index.findCovering(&pool.Selector); found && j < i && p.Pools[j].Observe == pool.Observe {
			warn("%s: all of its clients belong to the earlier pool %q", where, p.Pools[j].Name)
		}
		if pool.Burst != 0 && pool.Produce == 0 && pool.Fetch == 0 {
			warn("%s: burst has no effect without produce or fetch", where)
		}
		if pool.Weight != 1 && p.Broker == (tenant.Rates{}) {
			warn("%s: without a broker total, weight divides only a saturated CPU and a cluster's uploads", where)
		}
	}
	for _, topic := range p.Topics {
		checkPatterns("topics", topic.Name)
	}
	for _, user := range p.quotaUsers() {
		checkSelector(fmt.Sprintf("quota of user %q", user), Selector{Users: []Pattern{user}})
	}
	return warnings
}

func (p *Policy) quotaUsers() (users []Pattern) {
	for e := range p.Quotas {
		users = append(users, Pattern(e.User.Name))
	}
	for e := range p.Observed {
		users = append(users, Pattern(e.User.Name))
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// UnknownUsers describes each place that names a user who does not exist, as in `"biling" in pool "billing"`.
// It ignores prefixes, which may well be meant for users that come later.
func (p *Policy) UnknownUsers(exists func(user string) bool) (unknown []string) {
	check := func(where string, users []Pattern) {
		for _, user := range users {
			if _, isPrefix := user.Prefix(); !isPrefix && user != "" && !exists(string(user)) {
				unknown = append(unknown, fmt.Sprintf("%q in %s", user, where))
			}
		}
	}
	for _, pool := range p.Pools {
		check(fmt.Sprintf("pool %q", pool.Name), pool.Users)
	}
	check("exempt", p.Exempt.Users)
	check("quotas", p.quotaUsers())
	return unknown
}
