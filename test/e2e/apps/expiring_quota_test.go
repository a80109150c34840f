//go:build e2e

package apps

import (
	"strings"
	"testing"

	"kaasd/test/harness"
)

const describeAlice = "--describe --user alice"

func TestKafkasToolSeesAndEndsAnExpiringQuota(t *testing.T) {
	harness.SkipInNamespace(t, "it sets the quota of a user outside the tenant")
	b, _ := runKaasd(t, "--quota-model=kafka")
	c := newCluster(t, b.Address)
	c.binary = b.Binary
	c.mustRun("", "quota set --user alice produce=4096")
	c.mustRun("", "quota set --user alice produce=1024 --for 1h")
	c.wantRows(c.tool("ConfigCommand", describeAlice), `producer_byte_rate=(\d+)`, "1024")
	c.tool("ConfigCommand", "--alter --user alice --delete-config producer_byte_rate")
	c.wantRows(c.tool("ConfigCommand", describeAlice), `producer_byte_rate=(\d+)`, "4096")
}

func TestKafkaRefusesAnExpiringQuota(t *testing.T) {
	c := newCluster(t, harness.RunKafka(t, harness.QuickJVM).Address)
	c.binary = harness.Binary(t)
	out, err := c.run("", "quota set --user alice produce=1024 --for 1h")
	if err == nil || !strings.Contains(out+err.Error(), "--for") {
		t.Errorf("got %q and %v, want a refusal that names --for", out, err)
	}
	c.mustRun("", "quota set --user alice fetch=2048")
	c.wantRows(c.tool("ConfigCommand", describeAlice), `(\w+_byte_rate)=(\d+)`, "consumer_byte_rate 2048")
}
