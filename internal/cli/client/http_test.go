package client

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/ctxtime"
)

// slowEndpoint answers each request after that long.
type slowEndpoint time.Duration

func (d slowEndpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	if !ctxtime.Sleep(r.Context(), time.Duration(d)) {
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func TestOnlyAReportWaitsForASlowBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := NewHTTP(HTTPOptions{URL: "http://localhost:9404"})
		if err != nil {
			t.Fatal(err)
		}
		h.client.Transport = slowEndpoint(20 * time.Second)
		if _, err := h.Patient().GetJSON(t.Context(), "/v1/quotas/review", &struct{}{}); err != nil {
			t.Errorf("a report: %v", err)
		}
		if _, err := h.GetJSON(t.Context(), "/v1/status", &struct{}{}); err == nil || !strings.Contains(err.Error(), "in 5s") {
			t.Errorf("the status: got %v, want a timeout of 5 s", err)
		}
	})
}
