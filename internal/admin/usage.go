package admin

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/report"
)

// defaultUsageLimit is the number of clients that /v1/usage lists by default.
const defaultUsageLimit = 100

// Usage is the response of /v1/usage.
type Usage struct {
	AsOf          time.Time `json:"as_of"`
	WindowSeconds float64   `json:"window_seconds"`
	report.Usage
	Brokers *Coverage `json:"brokers,omitempty"`
}

// Policy is the response of /v1/policy.
type Policy struct {
	AsOf          time.Time `json:"as_of"`
	WindowSeconds float64   `json:"window_seconds"`
	report.PolicyStatus
	Brokers *Coverage `json:"brokers,omitempty"`
}

func parseUsageFilter(query string) (report.UsageFilter, error) {
	f, q, err := parseFilterWith(query,
		"user", "client_id", "application", "pool", "throttled", "rejected", "waiting", "group", "limit", "sort", "search", "brokers")
	group := report.Grouping(q.Get("group"))
	if err == nil && q.Has("group") && !slices.Contains(report.Groupings, group) {
		err = fmt.Errorf("group=%q must be client_id, application, user or tenant", group)
	}
	for _, flag := range []string{"rejected", "waiting"} {
		if err == nil && q.Has(flag) && q.Get(flag) != "true" {
			err = fmt.Errorf("%s=%q must be true", flag, q.Get(flag))
		}
	}
	return report.UsageFilter{
		User: f.User, ClientID: f.ClientID, Application: param(q, "application"), Pool: param(q, "pool"), Throttled: f.Throttled,
		Rejected: q.Has("rejected"), Waiting: q.Has("waiting"), Search: f.Search, Group: group, Sort: f.Sort,
		Limit: cmp.Or(f.Limit, defaultUsageLimit),
	}, err
}

func (s *Server) usageView() view[Usage] {
	local := func(query string, forMerge bool) (Usage, error) {
		f, err := parseUsageFilter(query)
		if err != nil {
			return Usage{}, err
		}
		if forMerge {
			f = f.ForBrokers()
		}
		now := time.Now()
		return Usage{AsOf: now.UTC(), WindowSeconds: bucket.RateWindow.Seconds(), Usage: s.deps.Usage(now, f)}, nil
	}
	return view[Usage]{local, func(parts []Usage, query string, c *Coverage) Usage {
		f, _ := parseUsageFilter(query)
		merged := report.MergeUsage(report.Each(parts, func(u Usage) report.Usage { return u.Usage }), f, s.deps.ClusterWideQuotas)
		return Usage{parts[0].AsOf, parts[0].WindowSeconds, merged, c}
	}}
}

func (s *Server) policyView() view[Policy] {
	local := func(query string, _ bool) (Policy, error) {
		if _, err := parseQuery(query, "brokers"); err != nil {
			return Policy{}, err
		}
		now := time.Now()
		return Policy{AsOf: now.UTC(), WindowSeconds: bucket.RateWindow.Seconds(), PolicyStatus: s.deps.Policy(now)}, nil
	}
	return view[Policy]{local, func(parts []Policy, _ string, c *Coverage) Policy {
		merged := report.MergePolicy(report.Each(parts, func(p Policy) report.PolicyStatus { return p.PolicyStatus }), s.deps.ClusterWideQuotas)
		return Policy{parts[0].AsOf, parts[0].WindowSeconds, merged, c}
	}}
}
