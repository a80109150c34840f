//go:build e2e

package monitoring

import (
	"testing"

	"kaasd/test/harness"
)

func TestClusterUIAndDashboard(t *testing.T) {
	t.Parallel()
	c := harness.RunCluster(t, 2, "--cluster-shards", "2", "--num-partitions", "4")
	b := c.Node(1).Broker
	producer := newClient(t, b.Address, "billing")
	keepProducing(t, producer, "orders")
	browser := openBrowser(t, b, "cluster.mjs", "http://"+b.HTTP+"/ui/")
	browser.check(t, "twoBrokers", "narrowCluster")

	must(t, c.Node(2).Stop())
	browser.check(t, "afterHandover")
	checkDashboard(t, "kaasd-cluster.json", b)

	producer.Close()
	c.Etcd.Members[0].Kill()
	browser.check(t, "withoutEtcd")
}
