package admin

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// defaultUsageLimit is the number of clients that /v1/usage lists by default.
const defaultUsageLimit = 100

// Usage is the response of /v1/usage.
type Usage struct {
	AsOf          time.Time `json:"as_of"`
	WindowSeconds float64   `json:"window_seconds"`
	report.Usage
}

// Peaks is the response of /v1/usage/peaks.
type Peaks struct {
	AsOf time.Time `json:"as_of"`
	usage.Peaks
}

// Policy is the response of /v1/policy.
type Policy struct {
	AsOf          time.Time `json:"as_of"`
	WindowSeconds float64   `json:"window_seconds"`
	report.PolicyStatus
}

// filtered returns the handler of a JSON route that accepts the given parameters.
func filtered(respond func(report.StatusFilter, url.Values) any, parameters ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		f, q, err := parseFilterWith(r.URL.RawQuery, parameters...)
		if err != nil {
			writeText(w, http.StatusBadRequest, err.Error()+"\n")
			return
		}
		writeJSON(w, respond(f, q))
	}
}

func (s *Server) usage(f report.StatusFilter, q url.Values) any {
	now := time.Now()
	return Usage{now.UTC(), bucket.RateWindow.Seconds(), s.deps.Usage(now, report.UsageFilter{
		User: f.User, ClientID: f.ClientID, Pool: param(q, "pool"), Throttled: f.Throttled,
		Search: f.Search, Sort: f.Sort, Limit: cmp.Or(f.Limit, defaultUsageLimit),
	})}
}

func (s *Server) peaks(report.StatusFilter, url.Values) any {
	now := time.Now()
	return Peaks{now.UTC(), s.deps.Peaks(now)}
}

func (s *Server) policy(report.StatusFilter, url.Values) any {
	now := time.Now()
	return Policy{now.UTC(), bucket.RateWindow.Seconds(), s.deps.Policy(now)}
}
