//go:build e2e

package monitoring

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"

	"kaasd/test/harness"
)

type dashboard struct {
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []struct {
		Type, Title string
		Datasource  struct{ UID string }
		Targets     []struct{ Expr, LegendFormat string }
	}
}

func TestDashboardQueriesReturnData(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(filepath.Join(harness.Root(), "deploy", "grafana", "kaasd.json"))
	must(t, err)
	var d dashboard
	must(t, json.Unmarshal(content, &d))
	if len(d.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	b := startLoadedBroker(t, t.TempDir())
	p := startPrometheus(t, b)

	// The variables as Grafana expands them when "All" is selected.
	variables := strings.NewReplacer("$__rate_interval", "1m", "$instance", b.HTTP, "$quota", ".*", "$user", ".*", "$client_id", ".*")
	wantData := func(name, expr string, labels ...string) {
		result := p.await(t, variables.Replace(expr), 0, math.MaxFloat64)
		for _, label := range labels {
			if !slices.ContainsFunc(result, func(s *model.Sample) bool { return s.Metric[model.LabelName(label)] != "" }) {
				t.Errorf("%s: no series has the label %s:\n%v", name, label, result)
			}
		}
	}
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			wantData(v.Name, strings.TrimSuffix(strings.TrimPrefix(v.Query, "label_values("), ", "+v.Name+")"), v.Name)
		}
	}
	for _, panel := range d.Panels {
		if panel.Type != "row" && (len(panel.Targets) == 0 || panel.Datasource.UID != "${datasource}") {
			t.Errorf("%s: got %+v, want a query of the data source variable", panel.Title, panel)
		}
		for _, target := range panel.Targets {
			wantData(panel.Title, target.Expr, legendLabels(target.LegendFormat)...)
		}
	}
}

func legendLabels(format string) (labels []string) {
	for _, match := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(format, -1) {
		labels = append(labels, match[1])
	}
	return labels
}
