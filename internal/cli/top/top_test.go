package top

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"kaasd/internal/cli/client"
	"kaasd/internal/quota/report"
)

func TestOnceLetsBrokerTruncate(t *testing.T) {
	_, full := samples()
	truncated := full.quotas
	truncated.Entities = truncated.Entities[:1]
	truncated.Summary = &report.Summary{Entities: 100_000, ThrottledEntities: 7, MutedConnections: 9}
	for _, tt := range []struct {
		name, path string
		response   any
		want       Counts
	}{
		{"current broker", "/v1/quotas?limit=1&sort=use", truncated, Counts{42, 9, 100_000, 7}},
		{"broker without the parameters", "/v1/quotas", full.quotas, Counts{42, 2, 3, 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			responses := map[string]any{"/v1/status": full.status, tt.path: tt.response}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if response, ok := responses[r.RequestURI]; !ok && r.URL.Path != "/v1/quotas" {
					http.NotFound(w, r)
				} else if !ok {
					http.Error(w, "unexpected "+r.RequestURI, http.StatusBadRequest)
				} else if err := json.NewEncoder(w).Encode(response); err != nil {
					t.Error(err)
				}
			}))
			defer server.Close()
			h, err := client.NewHTTP(client.HTTPOptions{URL: server.URL})
			if err != nil {
				t.Fatal(err)
			}
			got, err := Once(t.Context(), h, Options{Sort: "use", Limit: 1})
			if err != nil || got.Counts != tt.want || len(got.Rows) != 1 || *got.Rows[0].ClientID != "loadgen" {
				t.Errorf("got %+v, %v; want loadgen and %+v", got, err, tt.want)
			}
		})
	}
}
