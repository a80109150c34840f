//go:build !nocluster

package cli

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

func TestTeamSeesTheFairLimitOfItsFullestBroker(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	c := brokertest.StartCluster(t, 3, initialized(t, b.dir), func(c *broker.Config) { c.Properties["max.connections"] = "31" })
	b.address = c.Broker(2).SASL
	b.connect() // a second tenant turns the fair limit on
	shop := b.createTenant("shop", "--max-connections 1000")
	for range 20 {
		shop.connect()
	}
	shop.address = c.Broker(3).SASL
	shop.connect()
	awaitText(t, func() string { return shop.must("tenant describe") },
		`^connections +21, 20 on the fullest broker +2\d per broker \(fair limit\)`)
	awaitText(t, shop.export(), `fair_limit{broker="2",resource="connections".*} 2\d$`, `!fair_limit{broker="[13]"`)
}

func TestClientFileWorksWhenItsFirstBrokerIsGone(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	c := brokertest.StartCluster(t, 3, initialized(t, b.dir))
	first, others := c.Broker(1).SASL, c.Broker(2).SASL+","+c.Broker(3).SASL
	others = strings.ReplaceAll(others, "127.0.0.1", "localhost") // as they advertise themselves
	b.address = first
	shop := b.createTenant("shop", "--namespace")
	shop.must("topic create orders")
	shop.must("user add shop.app --generate --client-format env --client-properties DIR/app.properties")
	shop.must("user add shop.fixed --generate --client-properties DIR/fixed.properties --client-address " + first)
	b.createTenant("web", "--client-address "+first)
	for name, want := range map[string]string{"shop": first + "," + others, "app": first + "," + others, "fixed": first, "web": first} {
		text, err := os.ReadFile(b.as(name).login)
		b.check(err)
		if got := regexp.MustCompile(`(?im)bootstrap.servers=(.*)$`).FindSubmatch(text)[1]; string(got) != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}

	c.Stop(1)
	for _, name := range []string{"shop", "app"} {
		mustRun(t, nil, "topic", "describe", "orders", "--command-config", b.as(name).login)
	}

	// A machine that is gone refuses no connection. It never responds.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	b.check(err)
	defer silent.Close()
	shop.address = silent.Addr().String() + "," + others
	shop.want("topic list", "orders")
	shop.address = others + "," + first
	shop.must("user remove shop.app --yes")
	shop.as("app").wantError("topic list", exit.Rejected, "authentication failed")
}

func init() {
	totalSites["cluster"] = func(t *testing.T, total int64) sharedBroker {
		b := newSharedDir(t)
		b.address = brokertest.StartCluster(t, 3, initialized(t, b.dir)).Broker(1).SASL
		return b.createTenant("team", fmt.Sprint("--namespace --total-retention ", total))
	}
}
