//go:build e2e

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestClusterUIAndDashboard(t *testing.T) {
	t.Parallel()
	c := harness.RunCluster(t, 2, "--cluster-shards", "2", "--num-partitions", "4", "--quota-model", "kafka", "--quota-scope", "cluster")
	b := c.Node(1).Broker
	harness.Run(t, harness.Command(b.Binary, "quota", "set", "--bootstrap-server", b.Address, "--client-id", "billing", "produce=1MiB"))
	producer := newClient(t, b.Address, "billing")
	keepProducing(t, producer, "orders")
	browser := openBrowser(t, b, "cluster.mjs", "http://"+b.HTTP+"/ui/")
	browser.check(t, "twoBrokers", "narrowCluster")
	checkClusterMetrics(t, c)

	harness.Run(t, harness.Command(b.Binary, "quota", "set", "--bootstrap-server", b.Address, "--client-id", "reports", "produce=4KiB"))
	throttled := newClient(t, b.Address, "reports")
	produceDespiteErrors(t, throttled, "orders", 16<<10)
	browser.check(t, "commandsInCluster")
	throttled.Close()

	must(t, c.Node(2).Stop())
	browser.check(t, "afterHandover")
	checkDashboard(t, "kaasd-cluster.json", b)

	must(t, c.Node(2).Start())
	c.Node(2).Kill()
	browser.check(t, "afterCrash")

	producer.Close()
	c.Etcd.Members[0].Kill()
	browser.check(t, "withoutEtcd")
}

// checkClusterMetrics verifies the list of names that the alert rules are checked against.
func checkClusterMetrics(t *testing.T, c *harness.Cluster) {
	list, err := os.ReadFile(filepath.Join(harness.Root(), "test", "integration", "testdata", "metrics-cluster.txt"))
	must(t, err)
	harness.Eventually(t, func() error {
		exported := map[string]bool{}
		for series := range c.Metrics(t) {
			name, _, _ := strings.Cut(series, "{")
			exported[strings.TrimSuffix(name, "_count")] = true
		}
		for name := range strings.FieldsSeq(string(list)) {
			if !exported[name] {
				return fmt.Errorf("no broker exports %s", name)
			}
		}
		return nil
	})
}
