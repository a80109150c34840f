package admin

import (
	"time"

	"kaasd/internal/quota/report"
)

// Bottlenecks is the response of /v1/bottlenecks.
type Bottlenecks struct {
	AsOf        time.Time           `json:"as_of"`
	Bottlenecks []report.Bottleneck `json:"bottlenecks"`
	Brokers     *Coverage           `json:"brokers,omitempty"`

	Usage *report.Usage `json:"usage,omitempty"` // only between brokers
}

// bottleneckFilter selects the applications that are compared: the throttled, then the busiest.
var bottleneckFilter = report.UsageFilter{Group: report.PerApplication, Sort: report.ByThrottle, Limit: 2000}

func (s *Server) bottlenecksView() view[Bottlenecks] {
	local := func(query string, forMerge bool) (Bottlenecks, error) {
		if _, err := parseQuery(query, "brokers"); err != nil {
			return Bottlenecks{}, err
		}
		now := time.Now()
		if forMerge {
			return Bottlenecks{AsOf: now.UTC(), Usage: new(s.deps.Usage(now, bottleneckFilter.ForBrokers()))}, nil
		}
		applications := s.deps.Usage(now, bottleneckFilter).Clients
		return Bottlenecks{AsOf: now.UTC(), Bottlenecks: report.Bottlenecks(applications, s.deps.ClientIDQuotas)}, nil
	}
	return view[Bottlenecks]{local, func(parts []Bottlenecks, _ string, c *Coverage) Bottlenecks {
		usages := report.Each(parts, func(b Bottlenecks) report.Usage { return valueOrZero(b.Usage) })
		applications := report.MergeUsage(usages, bottleneckFilter, s.deps.ClusterWideQuotas).Clients
		return Bottlenecks{AsOf: parts[0].AsOf, Bottlenecks: report.Bottlenecks(applications, s.deps.ClientIDQuotas), Brokers: c}
	}}
}
