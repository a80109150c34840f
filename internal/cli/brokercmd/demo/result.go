package demo

import (
	"cmp"
	"fmt"
	"io"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/bytesize"
)

// Result is the measurement for one user.
type Result struct {
	User             string  `json:"user"`
	Quota            string  `json:"quota"`
	Source           string  `json:"source,omitempty"`
	Limit            float64 `json:"limit,omitempty"` // bytes per second
	ObservedLimit    float64 `json:"observed_limit,omitempty"`
	ExcessBytes      int64   `json:"observed_excess_bytes,omitempty"`
	Measured         float64 `json:"measured"` // bytes per second
	ThrottledSeconds float64 `json:"throttled_seconds"`
	Records          int64   `json:"records"`
	Fetched          int64   `json:"fetched"`
	OK               bool    `json:"ok"`
	Failure          string  `json:"fault,omitempty"`
}

func (u *user) result(excess int64) Result {
	rate, throttled := u.meter.read()
	r := Result{
		User: u.name, Quota: clientquota.Produce.Short, Source: u.source, Limit: u.limit, ObservedLimit: u.observed, ExcessBytes: excess,
		Measured: rate, ThrottledSeconds: throttled.Seconds(), Records: u.acked.Load(), Fetched: u.fetched,
	}
	r.Failure = r.check()
	r.OK = r.Failure == ""
	return r
}

// check describes how the measurement contradicts the quota, or returns "".
func (r Result) check() string {
	switch {
	case r.Fetched != r.Records:
		return fmt.Sprintf("%s: fetched %d of %d records", r.User, r.Fetched, r.Records)
	case r.Limit == 0 && r.ThrottledSeconds > 0:
		return fmt.Sprintf("%s: throttled for %g s without an enforced quota", r.User, r.ThrottledSeconds)
	case r.Limit == 0:
	case r.ThrottledSeconds == 0:
		return r.User + ": never throttled"
	case r.Measured < 0.9*r.Limit || r.Measured > 1.1*r.Limit:
		return fmt.Sprintf("%s: %s/s is not within 10%% of %s", r.User, bytesize.Approx(r.Measured), clientquota.Produce.Format(r.Limit))
	}
	return ""
}

// WriteTable writes one row for each result.
func WriteTable(w io.Writer, results []Result) {
	rows := [][]string{{"USER", "QUOTA", "SOURCE", "LIMIT", "MEASURED", "THROTTLED", "ok"}}
	for _, r := range results {
		limit, throttled := "-", "0 s"
		if rate := cmp.Or(r.Limit, r.ObservedLimit); rate > 0 {
			limit = bytesize.Approx(rate) + "/s"
		}
		if r.ExcessBytes > 0 {
			throttled += fmt.Sprintf(" (%s too much)", bytesize.Approx(float64(r.ExcessBytes)))
		}
		if r.ThrottledSeconds > 0 {
			throttled = fmt.Sprintf("%.1f s", r.ThrottledSeconds)
		}
		rows = append(rows, []string{r.User, r.Quota, cmp.Or(r.Source, "-"), limit, bytesize.Approx(r.Measured) + "/s", throttled, yesOrNo(r.OK)})
	}
	output.Table(w, "  ", rows)
}

func yesOrNo(ok bool) string {
	if ok {
		return "yes"
	}
	return "no"
}
