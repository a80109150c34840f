//go:build e2e

package monitoring

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestFindingATenant(t *testing.T) {
	t.Parallel()
	const longName = "payments-reconciliation-and-settlement-europe-west-production"
	policy := "version: 1\npools:\n" +
		"  - {name: busy, client_ids: [busy], produce: 100MiB}\n" +
		"  - {name: tight, client_ids: [tight], produce: 1MiB, max_connections: 4, mode: observe}\n" +
		"  - {name: " + longName + ", client_ids: ['payments-*'], produce: 4KiB, burst: 1s}\n"
	for i := range 60 {
		policy += fmt.Sprintf("  - {name: team-%02d, users: [team-%02[1]d]}\n", i)
	}
	b := harness.RunSingleNode(t, "--quota-policy-file", writeFile(t, t.TempDir(), "policy.yaml", policy))
	produceDespiteErrors(t, newClient(t, b.Address, "busy"), "orders", 100<<10)
	produceDespiteErrors(t, newClient(t, b.Address, longName), strings.Repeat("long-", 20)+"topic", 4<<10)
	for range 4 {
		must(t, newClient(t, b.Address, "tight").Ping(t.Context()))
	}

	browser := openBrowser(t, b, "finding.mjs", "http://"+b.HTTP+"/ui/")
	browser.check(t, "sorted", "controlsInAddress", "longNames", "backToTheSamePlace")
	b.Kill()
	browser.check(t, "anotherTenantWhileOffline")
}
