//go:build !nocluster

package cli

import (
	"fmt"
	"path/filepath"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
)

func TestTenantFileInACluster(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	copyTo := func(text string, brokers ...kafka.BrokerID) {
		for _, id := range brokers {
			b.replace(fmt.Sprint(id, ".yaml"), text)
		}
	}
	first, second := tenantsOf("name: shop, users: [shop, kim]", "name: old"), tenantsOf("name: shop, users: [shop]")
	copyTo(first, 1, 2, 3)
	c := brokertest.StartCluster(t, 3, initialized(t, b.dir), func(c *broker.Config) {
		c.TenantsFile = filepath.Join(b.dir, fmt.Sprint(c.NodeID, ".yaml"))
	})
	b.address = c.Broker(2).SASL
	b.awaitList(`shop +shop,kim .*` + nothingPending)

	copyTo(second, 1, 2)
	b.awaitList(`(?s)shop +shop,kim .*broker 3 has another tenant file`)
	b.wantError("tenant delete old --dry-run", exit.Rejected, `declares tenant "old"`)
	copyTo(second, 3)
	b.awaitList(`shop +shop .*\n.*tenant old is pending: it is no longer`)
	b.must("tenant delete old --yes")

	// An outdated copy restores nothing, even on the controller.
	controller := c.Broker(1).Member().Controller().Leader
	copyTo(first, controller)
	b.awaitList(`RETENTION\nshop +shop .*\n.*has another tenant file`)
	c.Stop(controller)
	b.address = c.Brokers()[0].SASL

	// Each broker coordinates some of these groups, and the next controller must find them all.
	b.must("topic create t")
	entries := []string{"name: shop, users: [shop], produce: 1MiB"}
	want := `RETENTION\nshop +shop +shop\. +1MiB.*\n`
	for i := range 6 {
		b.must(fmt.Sprintf("group reset t%d.g --topic t --to earliest --yes", i))
		entries = append(entries, fmt.Sprint("name: t", i))
		want += fmt.Sprintf(`.*t%d\.g.*--adopt.*\n`, i)
	}
	copyTo(tenantsOf(entries...), 1, 2, 3)
	b.awaitList(want)
}
