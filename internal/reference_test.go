package internal

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

var rewrite = flag.Bool("rewrite", false, "update the generated parts of the manual")

const generatedMarker = "<!-- Generated below this line by \"make docs\". -->\n"

// Packages admin and config generate the pages that need their own types.
func TestReferenceIsUpToDate(t *testing.T) {
	for page, generate := range map[string]func(*testing.T) string{
		"docs/alerts.md":                 alertsReference,
		"docs/reference/metrics.md":      metricsReference,
		"docs/reference/file-formats.md": formatsReference,
	} {
		t.Run(page, func(t *testing.T) {
			got := readText(t, page)
			head, _, _ := strings.Cut(got, generatedMarker)
			want := head + generatedMarker + generate(t)
			if *rewrite {
				if err := os.WriteFile("../"+page, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if diff := cmp.Diff(got, want); diff != "" {
				t.Errorf("run \"make docs\" (-got +want):\n%s", diff)
			}
		})
	}
}

func parseYAML(t *testing.T, name string, value any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(readText(t, name)), value); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

type alertRule struct {
	Alert               string
	Labels, Annotations map[string]string
}

// alertsOf returns the names of a file's alerts in order, and the rules of each.
func alertsOf(t *testing.T, name string) (names []string, rules map[string][]alertRule) {
	var file struct {
		Groups []struct{ Rules []alertRule }
	}
	parseYAML(t, name, &file)
	rules = map[string][]alertRule{}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if rule.Alert == "" {
				continue
			}
			if rules[rule.Alert] == nil {
				names = append(names, rule.Alert)
			}
			rules[rule.Alert] = append(rules[rule.Alert], rule)
		}
	}
	return names, rules
}

var (
	conditionalText = regexp.MustCompile(`(?s)\s*\{\{ if .*\{\{ end \}\}`)
	labelValue      = regexp.MustCompile(`\{\{ \$labels\.(\w+) \}\}`)
)

// remedy returns the description of a rule as Markdown. It omits the parts that depend on a label's value.
func (r alertRule) remedy() string {
	text := conditionalText.ReplaceAllString(r.Annotations["description"], "")
	text = labelValue.ReplaceAllStringFunc(text, func(template string) string {
		return strings.ToUpper(labelValue.FindStringSubmatch(template)[1])
	})
	return citedPage.ReplaceAllStringFunc(text, func(citation string) string {
		target := strings.TrimPrefix(citation, "docs/")
		return fmt.Sprintf("[%s](%[1]s)", target)
	})
}

// alertsReference gives each of the broker's alerts a heading, because its runbook annotation links to that.
func alertsReference(t *testing.T) string {
	var b strings.Builder
	names, rules := alertsOf(t, "deploy/prometheus/kaasd-rules.yaml")
	for _, name := range names {
		fmt.Fprintf(&b, "\n## %s\n\n", name)
		for _, rule := range rules[name] {
			if len(rules[name]) > 1 {
				fmt.Fprintf(&b, "- *%s:* ", rule.Labels["severity"])
			}
			fmt.Fprintln(&b, rule.remedy())
		}
	}
	b.WriteString("\n## Alerts for a team\n\n| Alert | Meaning |\n|---|---|\n")
	names, rules = alertsOf(t, "deploy/prometheus/kaasd-team-rules.yaml")
	for _, name := range names {
		for _, rule := range rules[name] {
			fmt.Fprintf(&b, "| %s | %s |\n", name, rule.remedy())
		}
	}
	return b.String()
}
