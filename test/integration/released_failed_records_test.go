package integration

import (
	"path/filepath"
	"testing"

	"kaasd/internal/group/share"
	"kaasd/test/released"
	"kaasd/test/soak"
)

// TestReleasedFailedRecordInterfaces covers what appears only once a team's share group has failed a record.
func TestReleasedFailedRecordInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "failed-records", "0.10.0", func(t *testing.T, in *released.Interface) {
		c, dir := newCommandProbe(t, in), probeFiles(t, in.Release)
		settings := fixtureSettings()
		settings["credentials.file"] = filepath.Join(dir, "credentials.json")
		n := c.start(settings)
		b := &brokerProbe{commandProbe: c, dir: dir, nodes: []*node{n}}
		b.runAll("tenant create shop --users alice,shop --adopt --namespace " +
			"--client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/shop.properties")

		team := dialAs(t, n.sasl, "alice", "a-secret")
		m := &shareClient{rawClient: team, topic: team.newTopic("t")}
		m.produceBytes("t", 5)
		m.expect("create the group", m.alterOffset("g", "t", 0), "")
		m.expect("fetch", m.shareFetch(0, nil), "0-0x1")
		m.expect("reject", m.acknowledge(ackRange(0, 0, share.Reject)), "")

		exporter := c.startExporter(filepath.Join(dir, "shop.properties"))
		in.Repeat(func() {
			m.produceBytes("t", 5) // an idle application has no metrics
			in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
			in.AddMetrics(in.AddRoute(exporter, "GET", "/metrics"))
		})
	})
}
