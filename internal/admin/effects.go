package admin

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"time"

	"kaasd/internal/quota/report"
)

const (
	// MaxDraftChanges is the most entities whose effects one request may ask for.
	MaxDraftChanges = 10_000
	// maxDraftBytes holds the quotas of 100,000 users.
	maxDraftBytes = 16 << 20
)

// Effects is the response of /v1/quotas/effects.
type Effects struct {
	Effects []report.Effect `json:"effects"`
}

// withDraft returns the handler of a route that takes a report.Draft. These routes serve one request at a time,
// so they hold one draft. The server's timeouts bound what a slow client can cost the others.
func (s *Server) withDraft(build func(*http.Request, report.Draft) reply) http.HandlerFunc {
	b := newBuilder()
	return func(w http.ResponseWriter, r *http.Request) {
		err := s.drafts.run(r.Context(), func() {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(headerTimeout)) // the wait does not count
			var d report.Draft
			if err := json.UnmarshalRead(http.MaxBytesReader(w, r.Body, maxDraftBytes), &d, json.RejectUnknownMembers(true)); err != nil {
				writeText(w, http.StatusBadRequest, fmt.Sprintf("the body must be a draft in JSON, of at most %d bytes: %v\n", maxDraftBytes, err))
				return
			}
			s.listings.handler(b, func(r *http.Request) reply { return build(r, d) })(w, r)
		})
		if err != nil {
			panic(http.ErrAbortHandler)
		}
	}
}

func (s *Server) effects(r *http.Request, d report.Draft) reply {
	if n := len(d.Users) + len(d.Overrides); n > MaxDraftChanges {
		return errorReply(http.StatusBadRequest, fmt.Errorf("the draft has %d changes, and the maximum is %d", n, MaxDraftChanges))
	}
	m, _ := s.month(r.Context(), d.Selection(), true)
	effects, err := s.deps.Effects(m, d)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	return jsonReply(Effects{effects})
}
