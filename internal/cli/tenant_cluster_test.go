//go:build !nocluster

package cli

import (
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

func TestTeamSeesTheFairLimitOfItsFullestBroker(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	c := brokertest.StartCluster(t, 3, initialized(t, b.dir), func(c *broker.Config) { c.Network.MaxConnections = 31 })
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
