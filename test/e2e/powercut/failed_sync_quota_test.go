//go:build e2e && linux

package powercut

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/test/e2e/progress"
	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// After a failed sync, a restart and a remount, a throttled group gets every acknowledged record.
// The same broker then serves a backlog evenly and at the rate of the quota.
func TestThrottledGroupReadsEverythingAfterFailedSync(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	n := startThinNode(t, harness.Binary(t), "xfs", "")
	n.outliveFailedSync(true, false)
	n.checkAcked()
	if t.Failed() { // the consumers would wait for the lost records
		return
	}
	n.consumeUnderQuota()
	progress.CheckEvenGroup(t, n.Broker)
}

// consumeUnderQuota waits until eight kcat consumers have printed every acknowledged record.
func (n *thinNode) consumeUnderQuota() {
	t := n.t
	harness.Run(t, harness.Tool("ConfigCommand", "--bootstrap-server", n.Address, "--alter",
		"--entity-type", "users", "--entity-name", "ANONYMOUS", "--add-config", "consumer_byte_rate=1048576"))
	var members []*harness.Process
	for range 8 {
		member, err := harness.Start(harness.Command("kcat", "-b", n.Address, "-q", "-u", "-G", "readers",
			"-X", "auto.offset.reset=earliest", "-X", "check.crcs=true", "-f", `%p %o %s\n`, "thin"))
		harness.Must(t, err)
		defer member.Kill()
		members = append(members, member)
	}
	harness.Eventually(t, func() error {
		printed := map[string]bool{}
		for _, member := range members {
			for line := range strings.Lines(member.Output()) {
				printed[line] = true
			}
		}
		for _, r := range n.acked {
			if !printed[fmt.Sprintf("%d %d %s\n", r.Partition, r.Offset, r.Value)] {
				return fmt.Errorf("no consumer has printed offset %d of partition %d", r.Offset, r.Partition)
			}
		}
		return nil
	})
	t.Logf("kcat has read all %d acknowledged records", len(n.acked))
}
