package integration

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"kaasd/internal/broker/brokertest"
	"kaasd/test/soak"
)

// httpGet returns the status and body of an HTTP endpoint.
func httpGet(t *testing.T, b *brokertest.Broker, path string) (int, string) {
	t.Helper()
	status, _, body := httpRequest(t, b, http.MethodGet, path)
	return status, body
}

// metricFamilies is a parsed /metrics response, keyed by family name.
type metricFamilies map[string]*dto.MetricFamily

func scrape(t *testing.T, b *brokertest.Broker) metricFamilies {
	t.Helper()
	status, body := httpGet(t, b, "/metrics")
	if status != http.StatusOK {
		t.Fatalf("/metrics: %d", status)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(body))
	if err != nil {
		t.Fatalf("parse /metrics: %v", err)
	}
	return families
}

// sum adds the series that match labels, given as name-value pairs. A histogram
// contributes its sample count.
func (s metricFamilies) sum(name string, labels ...string) float64 {
	var sum float64
	for _, m := range s[name].GetMetric() {
		if !hasLabels(m, labels) {
			continue
		}
		sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
	}
	return sum
}

func hasLabels(m *dto.Metric, labels []string) bool {
	for i := 0; i < len(labels); i += 2 {
		found := false
		for _, l := range m.GetLabel() {
			found = found || l.GetName() == labels[i] && l.GetValue() == labels[i+1]
		}
		if !found {
			return false
		}
	}
	return true
}

// awaitMuted waits until the quota type mutes exactly n connections.
func awaitMuted(t *testing.T, b *brokertest.Broker, quota string, n int) {
	t.Helper()
	eventually(t, "the expected connections are muted", func() bool {
		return scrape(t, b).sum("kaasd_quota_muted_connections", "quota", quota) == float64(n)
	})
}

const ms = time.Millisecond

// getJSON decodes the response of an HTTP endpoint and rejects unknown fields.
func getJSON[T any](t *testing.T, b *brokertest.Broker, path string) T {
	t.Helper()
	status, body := httpGet(t, b, path)
	if status != http.StatusOK || !strings.HasSuffix(body, "}\n") {
		t.Fatalf("%s: %d %s", path, status, body)
	}
	var doc T
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&doc); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return doc
}

func httpRequest(t *testing.T, b *brokertest.Broker, method, path string) (int, http.Header, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+b.HTTP+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	// A private transport keeps CloseIdleConnections from affecting parallel tests. Tests poll
	// /metrics, and gzip would be most of that work.
	client := http.Client{Timeout: waitTimeout, Transport: &http.Transport{DisableCompression: !soak.On}}
	defer client.CloseIdleConnections()
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, resp.Header, string(body)
}
