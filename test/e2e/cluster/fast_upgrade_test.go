//go:build e2e

package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

var fastCommits = newFormat{refusal: "version 4, but this release reads version 3 (upgrade kaasd)"}

// TestUpgradeAndRollBack has the rollback without the setting.
func TestFastCommitsWaitForTheLastOldBroker(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	u := prepareUpgrade(t, "0.6.0", fastCommits)
	u.BinaryFlags = func(int32) map[string][]string { return map[string][]string{u.current: {harness.FastCommitFlag}} }
	u.must(u.Grow(brokers))
	u.startLoad()

	upgraded := u.Nodes[:2]
	u.restartWith(u.current, upgraded...)
	for _, n := range upgraded {
		t.Logf("broker %d: %s", n.ID, n.AwaitFastCommits(t, "paused"))
		if got := u.fallbacks(n); got["older_broker"] == 0 {
			t.Errorf("broker %d: got the fallbacks %v, want some for older_broker", n.ID, got)
		}
	}
	u.restartWith(u.released, u.Node(1)) // the way back is still open
	u.restartWith(u.current, u.Node(1))
	if u.fence.copies > 0 {
		t.Fatalf("got %d values with copies beside 0.6.0, want none", u.fence.copies)
	}

	u.restartWith(u.current, u.Node(3))
	u.awaitCopies(u.Nodes...)
	u.killAllBut(u.Node(3))
	u.awaitHealthy()
	u.awaitCopies(u.Nodes...)

	for _, n := range u.Nodes {
		n.Flags = append(n.Flags, "--cluster-fast-commit-rate=0")
		u.restartWith(u.current, n)
		n.AwaitFastCommits(t, "off")
	}
	u.awaitNoCopies()
	u.verify()

	u.stopAll()
	u.Node(1).Flags = u.Flags // the release does not know the setting
	u.wantReleaseRefused()
	u.wipeEtcd()
	recovery := slices.Concat([]string{"cluster", "recover"}, u.StoreFlags())
	u.wantExit(harness.Command(u.released, recovery...), 1, u.format.refusal)
	out, err := harness.Command(u.current, append(recovery, "-o", "json")...).Output()
	u.must(err)
	var result struct{ Warnings []string }
	u.must(json.Unmarshal(out, &result))
	if !slices.ContainsFunc(result.Warnings, func(w string) bool { return strings.Contains(w, "fast commits") }) {
		t.Errorf("got the warnings %q, want one about fast commits", result.Warnings)
	}
}

// Both releases make copies throughout, and each takes over from killed brokers of the other.
func TestUpgradeAndRollBackWithFastCommits(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	u := prepareUpgrade(t, harness.NewestRelease, newFormat{})
	u.Flags = append(u.Flags, harness.FastCommitFlag) // awaitHealthy then requires new copies from each broker
	u.shareSettings()
	u.run(harness.NewestRelease)
}
