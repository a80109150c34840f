//go:build e2e

package cluster

import (
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// After a rollback, the release must still snapshot and copy the metadata, and recover from
// that copy. It would refuse if an owner were a field or a change that it does not know.
func TestEarlierReleaseKeepsTopicOwners(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--cluster-lease=5m", "--cluster-checkpoint-interval=1h")
	s := &scenario{t: t, Cluster: c}
	current, released := c.Binary, harness.Release(t, "9f6ab4d")
	s.must(s.Grow(1))
	s.createTopic("owned", nil)
	s.write("owned", "before the rollback")

	c.Binary, s.Nodes[0].Binary = released, released
	stopAllBrokers(s)
	s.createTopic("unowned", nil)
	stopAllBrokers(s) // that release copies the metadata when it starts
	s.awaitObject("image", "unowned")
	s.Kill()
	s.wipeEtcd()
	s.recoverEtcd()
	s.wantRecord("owned", 0, "before the rollback")

	c.Binary, s.Nodes[0].Binary = current, current
	stopAllBrokers(s)
	partitions := map[bool]float64{}
	for series, value := range s.Nodes[0].Metrics(t) {
		if strings.HasPrefix(series, "kaasd_tenant_usage{") && strings.Contains(series, `resource="partitions"`) {
			partitions[strings.Contains(series, `user="ANONYMOUS"`)] += value
		}
	}
	if partitions[true] != 1 || partitions[false] != 1 {
		t.Errorf("got %g owned and %g unowned partitions, want one of each", partitions[true], partitions[false])
	}
}
