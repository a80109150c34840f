//go:build e2e

package tools

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func match(output, pattern string) error {
	if !regexp.MustCompile(pattern).MatchString(output) {
		return fmt.Errorf("got output:\n%s\nwant a match of %s", output, pattern)
	}
	return nil
}

// Consecutive commands use different bootstrap servers.
func TestToolsMoveAndReadPartitions(t *testing.T) {
	c := harness.RunCluster(t, 3)
	calls := 0
	arguments := func(line string) []string {
		calls++
		return append(strings.Fields(line), "--bootstrap-server", c.Nodes[calls%len(c.Nodes)].Address)
	}
	kaasd := func(line string) string { return harness.Run(t, harness.Command(c.Binary, arguments(line)...)) }
	kafka := func(class, line string) string { return harness.RunTool(t, class, arguments(line)...) }

	kaasd("topic create orders --partitions 3 --replication-factor 5 --config min.insync.replicas=4")
	harness.Must(t, match(kaasd("topic list"), `orders\s+3\s+3`)) // a replica on each broker
	kaasd("perf produce --topic orders --bytes 900KiB")

	plan := filepath.Join(t.TempDir(), "plan.json")
	harness.Must(t, os.WriteFile(plan, []byte(`{"version": 1, "partitions": [
		{"topic": "orders", "partition": 0, "replicas": [2]},
		{"topic": "orders", "partition": 1, "replicas": [2]},
		{"topic": "orders", "partition": 2, "replicas": [2]}]}`), 0o600))
	const reassign = "reassign.ReassignPartitionsCommand"
	kafka(reassign, "--execute --reassignment-json-file "+plan)
	harness.Eventually(t, func() error {
		return match(kafka(reassign, "--verify --reassignment-json-file "+plan), `(?s)(is completed.*){3}`)
	})
	harness.Must(t, match(kafka("TopicCommand", "--describe --topic orders"), `(?s)(Leader: 2\s+Replicas: 2\s+Isr: 2.*){3}`))
	harness.Must(t, match(kaasd("perf consume --topic orders"), `\b900 records`))

	kaasd("topic delete orders --yes")
	harness.Must(t, match(kaasd("topic list"), "no topics"))
}
