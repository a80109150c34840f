//go:build e2e

package monitoring

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
	"kaasd/test/harness"
)

var (
	selector = regexp.MustCompile(`\b(kaasd_\w+)\{([^}]*)\}`)
	matcher  = regexp.MustCompile(`(\w+)(=~|!~|!=|=)"([^"]*)"`)
)

// rareSeries are those that the test's brokers have no reason to export.
func rareSeries() []string {
	series := []string{
		`kaasd_group_deleted_unread_records{group="` + kafka.OtherLabel + `"}`,
		`kaasd_unsupported_requests_total{api="` + kafka.KeyApiVersions.String() + `"}`,
		`kaasd_group_failed_records_total{outcome="dropped"}`,
		`kaasd_cluster_peer_requests_total{result="unavailable"}`,
		`kaasd_credentials_unapplied_users{reason="override"}`,
		`kaasd_team_group_failed_records_total{outcome="dropped"}`,
		`kaasd_team_application_throttled_ratio{application="kaasd-metrics"}`,
		`kaasd_team_application_rejected{application="kaasd-metrics"}`,
	}
	for r := range tenant.NumResources {
		for _, metric := range []string{"kaasd_tenant_usage", "kaasd_budget_usage", "kaasd_team_usage"} {
			series = append(series, metric+`{resource="`+r.String()+`"}`)
		}
	}
	return series
}

// A rule or panel with a mistyped or outdated label value would silently select nothing.
func TestSelectedLabelValuesExist(t *testing.T) {
	t.Parallel()
	exported := slices.Concat(rareSeries(),
		slices.Collect(maps.Keys(startLoadedBroker(t, t.TempDir()).Metrics(t))),
		slices.Collect(maps.Keys(harness.RunCluster(t, 2).Metrics(t))))

	checked := 0
	for _, file := range []string{
		"deploy/prometheus/kaasd-rules.yaml", "deploy/prometheus/kaasd-team-rules.yaml",
		"deploy/grafana/kaasd.json", "deploy/grafana/kaasd-cluster.json",
	} {
		content, err := os.ReadFile(filepath.Join(harness.Root(), file))
		must(t, err)
		for _, s := range selector.FindAllStringSubmatch(strings.ReplaceAll(string(content), `\"`, `"`), -1) {
			for _, m := range matcher.FindAllStringSubmatch(s[2], -1) {
				if strings.HasPrefix(m[3], "$") { // a variable of the dashboard
					continue
				}
				for value := range strings.SplitSeq(m[3], "|") {
					checked++
					want := regexp.MustCompile(`^` + s[1] + `\{(.*,)?` + m[1] + `="` + value + `"`)
					if !slices.ContainsFunc(exported, want.MatchString) {
						t.Errorf("%s selects %s{%s=%q}, which no broker exports", file, s[1], m[1], value)
					}
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("found %d label values, want at least 50", checked)
	}
}
