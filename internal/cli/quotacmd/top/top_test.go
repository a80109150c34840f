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
	responses := map[string]any{"/v1/status": full.status, "/v1/quotas?limit=1&sort=use": truncated}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewEncoder(w).Encode(responses[r.RequestURI]); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	h, err := client.NewHTTP(client.HTTPOptions{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	got, err := Once(t.Context(), h, Options{Sort: "use", Limit: 1})
	want := Counts{42, 9, 100_000, 7}
	if err != nil || got.Counts != want || len(got.Rows) != 1 || *got.Rows[0].ClientID != "loadgen" {
		t.Errorf("got %+v, %v; want loadgen and %+v", got, err, want)
	}
}
