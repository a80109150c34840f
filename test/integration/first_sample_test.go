package integration

import (
	"net/http"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
)

func scrapeAsPrometheus(t *testing.T, b *brokertest.Broker) metricFamilies {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+b.HTTP+"/metrics", nil)
	noErrors(t, err)
	req.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "10")
	resp, err := http.DefaultClient.Do(req)
	noErrors(t, err)
	defer resp.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(resp.Body)
	noErrors(t, err)
	return families
}

func TestNewSeriesBeginsAtZeroForPrometheus(t *testing.T) {
	t.Parallel()
	b, replace := startWithPolicy(t, "")
	scrapeAsPrometheus(t, b)
	replace("pools: [{name: etl, client_ids: [pooled]}]\n" +
		"quotas: [{user: ANONYMOUS, produce: 1KiB, mode: observe}]")
	_, err := b.ReloadFiles(watch.TriggerSignal)
	noErrors(t, err)
	produceN(t, namedClient(t, b, "pooled"), "t", 10, 100_000)
	produceN(t, namedClient(t, b, "alone"), "t", 10, 100_000)

	// Another reader gets the counts at once, and does not use up the zero.
	other, first, second := scrape(t, b), scrapeAsPrometheus(t, b), scrapeAsPrometheus(t, b)
	for _, series := range [][]string{
		{"kaasd_client_bytes_total", "client_id", "alone"},
		{"kaasd_quota_observed_excess_bytes_total", "scope", "quota"},
		{"kaasd_tenant_bytes_total", "pool", "etl"},
		{"kaasd_tenant_bytes_total", "user", "ANONYMOUS"},
	} {
		name, labels := series[0], series[1:]
		want := other.sum(name, labels...)
		if got := second.sum(name, labels...); got != want || want < 1e6 {
			t.Errorf("%v: got %g in the second sample, want %g and at least 1 MB", series, got, want)
		}
		if got := first.sum(name, labels...); got != 0 || len(first[name].GetMetric()) != len(other[name].GetMetric()) {
			t.Errorf("%v: got %g in the first sample, want the same series at 0", series, got)
		}
	}
}
