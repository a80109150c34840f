package report

import (
	"cmp"
	"slices"

	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant/stored"
)

// maxUserLimits keeps the limits of a status within its size.
const maxUserLimits = 16

// UserStatus returns what a user may read about itself. Applications must be its own, and Pool empty. It shares a
// pool of the policy file with others, so the result has that pool's limits, but neither its name nor its use.
func (r TenantReports) UserStatus(user string, limits []AppliedLimit) stored.Status {
	s := r.Status()
	s.User = user
	s.Rates = nil
	for _, a := range s.Applications {
		if by := a.ThrottledBy; by != nil && by.Scope == stored.ScopeTenant {
			by.Scope = stored.ScopePool
		}
	}
	for _, l := range limits {
		limit := stored.LimitStatus{
			ThrottledBy: stored.ThrottledBy{Quota: l.Quota, Scope: memberScopes[l.Scope], Limit: l.Limit, Level: l.Level},
			Observed:    l.Mode == policy.ModeObserve,
			PerBroker:   r.Clustered && (!r.ClusterWide || l.Scope == ScopeBroker),
		}
		if l.Expiry != nil {
			limit.EndsAt = l.Expiry.At
			limit.Then = cmp.Or(l.Expiry.Then, &Value{}).Limit
		}
		switch e := l.Entity; {
		case l.Scope == ScopePool:
			limit.Scope = stored.ScopePool
		case e != nil && e.ClientID != nil:
			limit.ClientID = *e.ClientID
		case e != nil && e.ClientIDPrefix != nil:
			limit.ClientID = *e.ClientIDPrefix + "*"
		}
		if !slices.Contains(s.Limits, limit) && len(s.Limits) < maxUserLimits {
			s.Limits = append(s.Limits, limit)
		}
	}
	return s
}
