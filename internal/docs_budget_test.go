package internal

import (
	"path"
	"strings"
	"testing"
)

// wordBudgets has the most words, as wc -w counts them, that each page may have. To add to a full
// page, remove a topic from it. "Documentation" in CONTRIBUTING.md says where its facts can go.
var wordBudgets = map[string]int{
	"docs/alerts.md":                  2500,
	"docs/applications.md":            3950,
	"docs/authentication.md":          2050,
	"docs/backup.md":                  3050,
	"docs/cluster-operations.md":      2850,
	"docs/cluster.md":                 3650,
	"docs/getting-started.md":         1050,
	"docs/install.md":                 1900,
	"docs/internals/architecture.md":  3850,
	"docs/internals/testing.md":       3400,
	"docs/kubernetes.md":              3550,
	"docs/migration.md":               2300,
	"docs/monitoring.md":              1850,
	"docs/performance.md":             1500,
	"docs/policy.md":                  1700,
	"docs/proxies.md":                 1900,
	"docs/quotas.md":                  2050,
	"docs/reference/benchmarks.md":    6650,
	"docs/reference/cli.md":           3300,
	"docs/reference/compatibility.md": 7250,
	"docs/reference/failures.md":      3050,
	"docs/reference/file-formats.md":  1200,
	"docs/reference/glossary.md":      550,
	"docs/reference/http-api.md":      1300,
	"docs/reference/limits.md":        7200,
	"docs/reference/metrics.md":       3000,
	"docs/reference/settings.md":      5000,
	"docs/reference/stability.md":     1200,
	"docs/reference/tenants.md":       5650,
	"docs/scheduling.md":              1500,
	"docs/security.md":                2850,
	"docs/storage.md":                 2200,
	"docs/team-tools.md":              1900,
	"docs/tenants.md":                 3250,
	"CHANGELOG.md":                    13350,
	"README.md":                       1800,
}

func TestPagesKeepTheirBudgets(t *testing.T) {
	for _, page := range filesUnder(t, "docs") {
		if _, ok := wordBudgets[page]; !ok && path.Ext(page) == ".md" {
			t.Errorf("%s has no budget", page)
		}
	}
	for page, budget := range wordBudgets {
		if got := len(strings.Fields(readText(t, page))); got > budget {
			t.Errorf("%s: got %d words, want at most %d", page, got, budget)
		}
	}
}
