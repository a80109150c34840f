package integration

import (
	"path/filepath"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/test/released"
	"kaasd/test/soak"
)

const (
	// tenantCommands store the tenant shop, whose member alice is in the credentials file.
	tenantCommands = `
tenant create shop --users alice,shop --client-properties $DIR/shop.properties
tenant create shop --users alice,shop --client-properties $DIR/shop.properties --adopt --dry-run
tenant create shop --users alice,shop --client-properties $DIR/shop.properties --adopt --namespace --produce 1KiB --weight 2
tenant create other --produce fast
tenant set shop fetch=1MiB request=90 burst=2s max_storage=1GiB max_partitions=1 --unset weight
tenant set shop max_groups=5 max_transactional_ids=5 max_connections=500 --dry-run
tenant set shop max_groups=5 max_transactional_ids=5 max_connections=500
tenant set missing fetch=1MiB
tenant apply $DIR/tenants.yaml --dry-run
tenant apply $DIR/tenants.yaml
tenant list
tenant export
tenant describe missing
quota set --user alice --client-id-prefix checkout- produce=1MiB
quota describe --user alice --client-id-prefix checkout-
quota describe --user alice
quota resolve --user alice --client-id checkout-1
quota export
acl add --user bank --full-access ledger.
user add dave --generate --bootstrap-server $BROKER
user set dave --generate --bootstrap-server $BROKER
user set dave --password-stdin --bootstrap-server $BROKER
user list --bootstrap-server $BROKER
profile save prod --use
profile save prod
profile save dave --bootstrap-server $SASL --sasl-user dave --password-stdin
profile save wrong --bootstrap-server $SASL --sasl-user nobody --password-stdin
profile list
profile describe dave
profile use dave
profile use none
profile use missing
profile delete prod
profile delete prod --yes
user add dave --generate --file $DIR/credentials.json --http http://$HTTP
reload
user remove dave --yes --bootstrap-server $BROKER`

	// tenantUsageCommands print more while the tenant is throttled and rejected.
	tenantUsageCommands = `
tenant describe shop
quota top --interval 100ms
topic list
topic describe shop.orders
group list
group describe shop.billing`

	// lastTenantCommands move alice to bank, whose deletion then leaves her base quota.
	lastTenantCommands = `
quota unset --user alice --client-id-prefix checkout- produce
tenant set shop --users shop
tenant set bank --users alice --adopt
tenant delete shop --dry-run
tenant delete shop
tenant delete shop --delete-data --yes
tenant delete bank --yes
tenant delete missing --yes`
)

var tenantRoutes = []string{
	"/v1/quotas", "/v1/quotas/resolve?user=alice&client_id=checkout-1", "/v1/usage?rejected=true", "/v1/usage?group=tenant",
	"/v1/bottlenecks", "/v1/policy", "/v1/tenants", "/v1/topics", "/v1/groups",
}

// TestReleasedTenantInterfaces covers stored tenants, and the users and profiles that go with
// them. They get a broker of their own, because a stored tenant changes what anonymous clients may do.
func TestReleasedTenantInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "tenants", "0.4.0", func(t *testing.T, in *released.Interface) {
		c, dir := newCommandProbe(t, in), probeFiles(t, in.Release)
		c.keepProfilesIn(t.TempDir())
		settings := fixtureSettings()
		settings["credentials.file"] = filepath.Join(dir, "credentials.json")
		settings["http.enable.lifecycle"] = "true"
		n := c.start(settings)
		b := &brokerProbe{commandProbe: c, dir: dir, nodes: []*node{n}}

		dialAs(t, n.sasl, "alice", "a-secret").produce("denied", batch(1)) // for the fields of its log line
		b.runAll(tenantCommands)
		dialAs(t, n.sasl, "alice", "a-secret").newTopic("orders")
		c.mustRun("shop.orders,0,0\n", "group", "reset", "shop.billing", "--from-file", "-", "--yes", "--bootstrap-server", n.plain)
		// For alice, timing decides whether a quota or her tenant's limit binds. This user has only a quota.
		c.mustRun("", "quota", "set", "--user", anonymous, "produce=1KiB", "--bootstrap-server", n.plain)
		dial(t, n.plain).newTopic("outside")
		in.Repeat(func() {
			dial(t, n.plain).produce("outside", batch(10))
			exceedTenantLimits(t, n)
			for _, route := range tenantRoutes {
				in.AddRoute(n.http, "GET", route)
			}
			in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
			b.runAll(tenantUsageCommands)
		}, "json kaasd quota unset ", "json kaasd tenant set ", "json kaasd tenant delete ")
		b.runAll(lastTenantCommands)
		noErrors(t, n.Stop())
		in.AddLog(n.Output())
	})
}

// exceedTenantLimits lets two applications share the produce limit, and a third exceed max_partitions.
func exceedTenantLimits(t *testing.T, n *node) {
	connect := func(clientID string) *rawClient {
		p := dialAs(t, n.sasl, "alice", "a-secret")
		p.clientID = clientID
		return p
	}
	topics := []message.CreateTopicsTopic{{Name: "second", NumPartitions: 1, ReplicationFactor: 1}}
	connect("creator").send(7, &message.CreateTopicsRequest{Topics: topics})
	connect("checkout-1").send(9, produceRequest("orders", 1, batch(20_000)))
	connect("loader").send(9, produceRequest("orders", 1, batch(5_000)))
}
