package admin

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// Review is the response of /v1/quotas/review. With brokers=all, it has the peaks of all brokers, and the quotas of
// the one that was asked.
type Review struct {
	AsOf time.Time `json:"as_of"`
	report.Review
	Brokers *Coverage `json:"brokers,omitempty"`
}

// Forecast is the response of /v1/quotas/forecast.
type Forecast struct {
	report.Tried
	PerBroker bool `json:"per_broker,omitempty"`
}

// maxReviewLimit bounds the rows that have charts.
const maxReviewLimit = 1000

func (s *Server) review(r *http.Request) reply { return s.reviewOf(r, nil) }

func (s *Server) reviewDraft(r *http.Request, d report.Draft) reply { return s.reviewOf(r, &d) }

func (s *Server) reviewOf(r *http.Request, d *report.Draft) reply {
	f, q, err := parseFilterWith(r.URL.RawQuery, "user", "search", "sort", "limit", "brokers")
	all, invalid := wantsAllBrokers(q)
	if f.Limit > maxReviewLimit {
		err = fmt.Errorf("limit=%d exceeds %d (omit it for all rows, without charts)", f.Limit, maxReviewLimit)
	}
	if err = cmp.Or(err, invalid); err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	selected := peaks.Selection{AllUsers: true, AllClientIDs: true, Trials: true}
	if f.User != nil {
		selected.AllUsers, selected.Users = false, []string{*f.User}
	}
	m, c := s.month(r.Context(), selected, all)
	query := report.ReviewQuery{User: f.User, Search: strings.Fields(strings.ToLower(f.Search)), Sort: f.Sort, Limit: f.Limit, Draft: d}
	review, err := s.deps.Review(m, query)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	return jsonReply(Review{m.Now.UTC(), review, c})
}

func (s *Server) forecast(r *http.Request) reply {
	q, err := parseTryQuery(r.URL.RawQuery)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	m, _ := s.month(r.Context(), report.SelectionOf(q.Entity.Entity()), true)
	tried, err := s.deps.Try(m, q)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	return jsonReply(Forecast{tried, m.Brokers > 0 && !m.IsShared})
}

func parseTryQuery(query string) (t report.TryQuery, err error) {
	q, err := parseQuery(query, "entity", "quota", "rate", "burst")
	if err != nil {
		return t, err
	}
	if err := json.Unmarshal([]byte(q.Get("entity")), &t.Entity, json.RejectUnknownMembers(true)); err != nil {
		return t, fmt.Errorf(`entity=%.100q must be JSON, such as {"user":"alice"}`, q.Get("entity"))
	}
	switch q.Get("quota") {
	case model.Produce.String():
		t.Kind = model.Produce
	case model.Fetch.String():
		t.Kind = model.Fetch
	default:
		return t, fmt.Errorf("quota=%.100q must be produce or fetch", q.Get("quota"))
	}
	if text := strings.TrimSpace(q.Get("rate")); text != "" {
		if t.Rate, err = tenant.ParseByteRate(text); err != nil {
			return t, fmt.Errorf("rate %.100q: %w", text, err)
		}
	}
	if text := strings.TrimSpace(q.Get("burst")); text != "" {
		if t.Burst, err = tenant.ParseBurst(text); err != nil {
			return t, fmt.Errorf("burst %.100q: %w", text, err)
		}
	}
	return t, nil
}
