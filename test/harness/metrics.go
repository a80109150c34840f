package harness

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Metrics scrapes the broker at an HTTP host:port. The keys of the result are the
// series as /metrics prints them: name{label="value"}.
func Metrics(t testing.TB, address string) map[string]float64 {
	t.Helper()
	resp, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("scrape: status %s, error %v", resp.Status, err)
	}
	series := map[string]float64{}
	for line := range strings.Lines(string(body)) {
		space := strings.LastIndexByte(line, ' ')
		if space < 0 || line[0] == '#' {
			continue
		}
		if series[line[:space]], err = strconv.ParseFloat(strings.TrimSpace(line[space:]), 64); err != nil {
			t.Fatalf("scrape: line %q: %v", line, err)
		}
	}
	return series
}
