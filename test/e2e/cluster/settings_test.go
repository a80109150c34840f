//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"testing"
)

// hasFixedSettings reports whether scenarios run with TEST_SETTINGS=fixed: fixed intervals
// and no racks.
func hasFixedSettings(t *testing.T) bool {
	value := os.Getenv("TEST_SETTINGS")
	if value != "" && value != "fixed" {
		t.Fatalf("TEST_SETTINGS is %q, want fixed or nothing", value)
	}
	return value == "fixed"
}

// selectSettings applies TEST_SETTINGS to the brokers that are added later. A test's own
// flags take precedence.
func (s *scenario) selectSettings() {
	if hasFixedSettings(s.t) {
		s.Flags = append([]string{"--cluster-wal-interval=25ms", "--cluster-checkpoint-interval=3s"}, s.Flags...)
		return
	}
	// Checkpoints are lazy, but the workload's compacted topic still causes some every 2 s.
	s.NodeFlags = func(id int32) []string {
		return []string{"--cluster-wal-interval=auto", fmt.Sprint("--broker-rack=zone-", id%brokers)}
	}
}
