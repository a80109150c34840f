package admin

import (
	"time"

	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Review is the response of /v1/quotas/review. With brokers=all, it has the peaks of all brokers, and the quotas of
// the one that was asked.
type Review struct {
	AsOf time.Time `json:"as_of"`
	report.Review
	Brokers *Coverage `json:"brokers,omitempty"`

	Usage *usage.Peaks `json:"usage,omitempty"` // only between brokers
}

func (s *Server) reviewView() view[Review] {
	local := func(query string, forMerge bool) (Review, error) {
		q, err := parseQuery(query, "user", "brokers")
		if err != nil {
			return Review{}, err
		}
		now := time.Now()
		peaks := s.deps.Peaks(now)
		if forMerge {
			return Review{AsOf: now.UTC(), Usage: &peaks}, nil
		}
		return Review{AsOf: now.UTC(), Review: s.deps.Review(peaks, param(q, "user"))}, nil
	}
	return view[Review]{local, func(parts []Review, query string, c *Coverage) Review {
		q, _ := parseQuery(query, "user", "brokers")
		peaks := report.MergePeaks(report.Each(parts, func(r Review) usage.Peaks { return *r.Usage }), s.deps.ClusterWideQuotas)
		return Review{AsOf: parts[0].AsOf, Review: s.deps.Review(peaks, param(q, "user")), Brokers: c}
	}}
}
