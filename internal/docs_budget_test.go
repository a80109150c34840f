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
	"docs/backup.md":                  1400,
	"docs/clients.md":                 2200,
	"docs/cluster-operations.md":      1650,
	"docs/cluster.md":                 1600,
	"docs/getting-started.md":         700,
	"docs/install.md":                 1100,
	"docs/internals/architecture.md":  1500,
	"docs/kubernetes.md":              1700,
	"docs/migration.md":               1000,
	"docs/monitoring.md":              1200,
	"docs/performance.md":             1840,
	"docs/policy.md":                  1300,
	"docs/proxies.md":                 610,
	"docs/quotas.md":                  1950,
	"docs/reference/cli.md":           900,
	"docs/reference/compatibility.md": 3050,
	"docs/reference/file-formats.md":  1220,
	"docs/reference/http-api.md":      1450,
	"docs/reference/limits.md":        1500,
	"docs/reference/metrics.md":       3000,
	"docs/reference/settings.md":      4450,
	"docs/reference/tenants.md":       2200,
	"docs/security.md":                2300,
	"docs/storage.md":                 1400,
	"docs/tenants.md":                 1900,
	"CHANGELOG.md":                    5050,
	"README.md":                       1457,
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
