//go:build e2e

package goodput

import (
	"testing"

	"kaasd/test/harness"
)

// The session expires while several large requests wait, so the connection ends after a long mute.
func TestThrottledKafkaJSOutlivesItsSession(t *testing.T) {
	f := producers("kafkajs", "none")
	policy := writeFile(t, "policy.yaml", "version: 1\nquotas: [{user: "+f.user()+", produce: 256KiB}]")
	to := runSingleNode(t, nearby, []fleet{f}, "--quota-policy-file="+policy, "--connections-max-reauth-ms=15000")
	harness.CreateTopic(t, []string{to.plain}, "t", 1, nil)
	cmd := harness.Command("node", "testdata/burst.js", to.login, "t", f.user(), "14")
	cmd.Env = append(cmd.Env, "NODE_PATH="+harness.Cache("node", "node_modules"))
	harness.Run(t, cmd)
	stored := &outcome{distinct: map[string]bool{}}
	stored.addStored(t, to, "t")
	if missing := stored.missing(14); missing > 0 {
		t.Errorf("%d records are missing, want none", missing)
	}
}
