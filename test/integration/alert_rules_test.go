package integration

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// knownMetrics returns the metric names in the golden files of the integration tests.
func knownMetrics(t *testing.T) map[string]bool {
	t.Helper()
	lists, err := filepath.Glob(filepath.Join("testdata", "metrics*.txt"))
	if err != nil || len(lists) == 0 {
		t.Fatalf("found no golden files: %v", err)
	}
	known := map[string]bool{"up": true, "process_start_time_seconds": true}
	for _, list := range lists {
		raw, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(raw)) {
			if name := strings.Fields(line); len(name) > 0 {
				known[name[0]] = true
			}
		}
	}
	return known
}

func TestAlertRulesUseKnownMetricsAndRunbooks(t *testing.T) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Record, Alert, Expr string
				Annotations         map[string]string
			}
		}
	}
	raw, err := os.ReadFile(filepath.Join("..", "..", "deploy", "prometheus", "kaasd-rules.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(raw, &file); err != nil {
		t.Fatal(err)
	}
	runbook, err := os.ReadFile(filepath.Join("..", "..", "docs", "alerts.md"))
	if err != nil {
		t.Fatal(err)
	}
	known := knownMetrics(t)
	rules := 0
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			rules++
			if rule.Record != "" {
				known[rule.Record] = true
			}
			for _, name := range metricsIn(rule.Expr) {
				if !known[strings.TrimSuffix(name, "_bucket")] {
					t.Errorf("%s%s uses the unknown metric %s", rule.Alert, rule.Record, name)
				}
			}
			if rule.Alert == "" {
				continue
			}
			if want := "docs/alerts.md#" + strings.ToLower(rule.Alert); rule.Annotations["runbook"] != want {
				t.Errorf("%s: runbook %q, want %q", rule.Alert, rule.Annotations["runbook"], want)
			}
			if !strings.Contains(string(runbook), "\n## "+rule.Alert+"\n") {
				t.Errorf("docs/alerts.md has no section %s", rule.Alert)
			}
		}
	}
	if rules < 10 {
		t.Errorf("found %d rules, want at least 10", rules)
	}
}

// metricsIn returns the metric names in a PromQL expression: words with an
// underscore or colon outside strings, label lists and function names.
func metricsIn(expr string) []string {
	expr = regexp.MustCompile(`"[^"]*"|\{[^}]*\}|(by|on|without) *\([^)]*\)|\[[^\]]*\]|\w+\(`).ReplaceAllString(expr, " ")
	words := regexp.MustCompile(`[a-z_][a-z0-9_:]*`).FindAllString(expr, -1)
	return slices.DeleteFunc(words, func(word string) bool { return word != "up" && !strings.ContainsAny(word, "_:") })
}

func TestMetricsIn(t *testing.T) {
	got := metricsIn(`sum by (instance, user_id) (rate(kaasd_a_total{error="NOT_A_NAME"}[5m])) / on (job_x) kaasd:b:ratio > 0.5 and up == 0`)
	if want := []string{"kaasd_a_total", "kaasd:b:ratio", "up"}; !slices.Equal(got, want) {
		t.Errorf("metrics = %q, want %q", got, want)
	}
}

// Releases share the job, and their tenants can share a name. Alertmanager also routes by the namespace.
func TestAlertRulesKeepReleasesApart(t *testing.T) {
	for _, name := range []string{"kaasd-rules.yaml", "kaasd-team-rules.yaml"} {
		raw, err := os.ReadFile(filepath.Join("..", "..", "deploy", "prometheus", name))
		if err != nil {
			t.Fatal(err)
		}
		lists := regexp.MustCompile(`\b(?:by|on) \((.*?)\)`).FindAllStringSubmatch(string(raw), -1)
		if len(lists) == 0 {
			t.Errorf("%s has no aggregation", name)
		}
		for _, list := range lists {
			if !strings.HasPrefix(list[1], "namespace, service, job") {
				t.Errorf("%s: got %s, want it to begin with namespace, service, job", name, list[0])
			}
		}
	}
}
