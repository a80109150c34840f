package top

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

func TestProblemsComeBeforeTheTables(t *testing.T) {
	const command = "kaasd quota set --user shop --client-id-prefix checkout- produce=8MiB"
	v := newView()
	rejection := &usage.Rejection{Message: "denied", Denied: &usage.Permission{Commands: []string{"kaasd acl add"}}}
	v.last.rejected.Clients = []report.ClientUsage{{User: "logs", Application: "a\x1b[2J", Rejected: rejection}}
	v.last.bottlenecks.Bottlenecks = []report.Bottleneck{{
		Limit:    report.AppliedLimit{Quota: "produce", Scope: report.ScopePool, Name: "shop", Limit: 20 << 20, Source: report.SourceOverride},
		Heaviest: report.Heaviest{User: "shop", Application: "checkout-*", Share: 0.95, Command: command},
	}}
	want := []string{
		`a\x1b[2J of logs is rejected: denied`,
		"  kaasd acl add",
		"checkout-* of shop uses 95% of the produce limit of tenant shop (20 MiB/s). To limit it:",
		"  " + command,
		"",
	}
	if diff := cmp.Diff(want, v.report().Lines(100)[:len(want)]); diff != "" {
		t.Error(diff)
	}
	if screen := strings.Join(v.render(40, 24), ""); !strings.Contains(screen, command) || !strings.Contains(screen, "QUOTA") {
		t.Errorf("a narrow screen lacks the whole command or the table: %s", screen)
	}
	if screen := strings.Join(v.render(40, 8), ""); strings.Contains(screen, "kaasd quota set") {
		t.Errorf("a screen too small for the problems shows a part of them: %s", screen)
	}
}
