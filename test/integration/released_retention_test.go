package integration

import (
	"path/filepath"
	"testing"

	"kaasd/test/released"
	"kaasd/test/soak"
)

const totalRetentionCommands = `
tenant create shop --users alice,shop --adopt --namespace --produce 1KiB --client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/shop.properties
tenant create web --total-retention 1GiB --client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/web.properties
tenant set web mode=observe
topic create web.events
topic create shop.orders
topic create shop.ledger --config retention.bytes=-1
tenant set shop total_retention=1GiB
tenant set shop total_retention=1GiB --dry-run
tenant set shop total_retention=1GiB --delete-data
tenant export`

// TestReleasedTotalRetentionInterfaces covers the totals of a tenant and of a broker.
func TestReleasedTotalRetentionInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "total-retention", "0.9.0", func(t *testing.T, in *released.Interface) {
		c, dir := newCommandProbe(t, in), probeFiles(t, in.Release)
		start := func(setting, value string) *brokerProbe {
			settings := fixtureSettings()
			settings["credentials.file"] = filepath.Join(dir, "credentials.json")
			settings[setting] = value
			return &brokerProbe{commandProbe: c, dir: dir, nodes: []*node{c.start(settings)}}
		}
		shared := start("log.retention.total.bytes", "-1")
		shared.runAll(totalRetentionCommands)
		alone := start("log.retention.total.bytes", "1GiB")
		alone.runAll("topic create events")

		in.Repeat(func() {
			exceedTenantLimits(t, shared.nodes[0])
			for _, n := range []*node{shared.nodes[0], alone.nodes[0]} {
				in.AddRoute(n.http, "GET", "/v1/tenants")
				in.AddRoute(n.http, "GET", "/v1/topics")
				in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
			}
			shared.runAll("tenant list\ntenant describe shop\ntopic describe shop.ledger\ntopic describe web.events")
			alone.runAll("topic list\ntopic describe events")
		})
	})
}
