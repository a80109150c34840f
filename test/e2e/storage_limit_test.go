//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"kaasd/test/harness"
)

// A rejected batch fails at once. Its producer continues on another topic, and on the same
// partition with a record that fits.
func TestProducersContinueAfterStorageLimit(t *testing.T) {
	harness.SkipInNamespace(t, "a pool of the policy file cannot own a stored tenant's topic")
	t.Parallel()
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(policy, []byte("version: 1\npools: [{name: a, users: [alice], topics: [limited], max_storage: 100kB}]"), 0o600))
	b := harness.RunBroker(t, "--quota-policy-file", policy)
	for _, topic := range []string{"limited", "other"} {
		harness.CreateTopic(t, []string{b.Address}, topic, 1, nil)
	}
	args := []string{b.Address, "limited", "10", "limited", "200000", "other", "200000", "limited", "10"}
	classPath := harness.Cache("kafka-clients-"+harness.KafkaVersion, "*")
	python := harness.Cache("venv", "bin", "python")
	for rejection, client := range map[string]*exec.Cmd{
		`.*PolicyViolationException: pool "a" holds .* max_storage .*`: harness.Java(classPath, "testdata/tenants/StorageLimit.java", args...),
		"POLICY_VIOLATION": harness.Command(python, append([]string{"testdata/tenants/storage_limit.py"}, args...)...),
	} {
		var results string
		for _, line := range regexp.MustCompile(`(?m)^result: (.*)$`).FindAllStringSubmatch(harness.Run(t, client), -1) {
			results += line[1] + "\n"
		}
		if want := "^stored\n" + rejection + "\nstored\nstored\n$"; !regexp.MustCompile(want).MatchString(results) {
			t.Errorf("%s: got %q, want %q", client.Path, results, want)
		}
	}
}
