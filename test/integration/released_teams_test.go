package integration

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/admin"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/cli/top"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant/stored"
	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"
)

const (
	declaredTeams = "version: 2\ntenants:\n  - {name: web, namespace: true, produce: 1MiB}\n"

	// teamCommands run on a broker whose tenants.file has declaredTeams.
	teamCommands = `
init $DIR/shared --tenants-file $DIR/declared.yaml
init $DIR/shared --tenants-file $DIR/declared.yaml --keep-existing
topic create web.events
topic produce web.events
topic consume web.events --group web.report
tenant set web --produce 2MiB --protected events
tenant describe web
tenant delete web --yes
tenant create shop --users alice,shop --adopt --namespace --self-service --client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/shop.properties
tenant set shop produce=1KiB request=90 max_partitions=1 max_connections=500
acl add --user shop --operation read --topic web.events
tenant set shop --imports clicks=web.events --dry-run
tenant set shop --imports clicks=web.events
tenant set shop --imports clicks=
tenant set shop --users alice,shop,shop.ci
user add shop.ci --restricted --generate --client-format env --client-properties $DIR/ci.env --client-address SASL_PLAINTEXT://$SASL --bootstrap-server $BROKER
tenant set shop --unset namespace --unset imports --dry-run
tenant list
tenant export
tenant apply $DIR/declared.yaml --only web --dry-run
tenant apply $DIR/declared.yaml --only missing
topic describe web.events
profile convert $DIR/shop.properties --client-format librdkafka --client-properties $DIR/shop.conf
profile convert $DIR/shop.properties --client-format librdkafka --client-properties $DIR/shop.conf
profile convert $DIR/invalid --client-format env --client-properties $DIR/invalid.env
storage backup $DIR/backup --data-dir $DATA
topic copy web.events --from-backup $DIR/backup --to web.restored --dry-run
topic copy web.events --from-backup $DIR/backup --to web.restored
topic copy web.events --from-bootstrap $BROKER --to web.copied --skip-groups
topic copy web.events --from-backup $DIR/backup --to web.kept --keep-offsets --abort-open
topic copy web.events --from-bootstrap $BROKER --to web.moved --keep-offsets --skip-groups --allow-empty-offsets
topic copy web.events --from-bootstrap $BROKER --to web.moved --keep-offsets --skip-groups
topic copy web.missing --from-backup $DIR/backup
topic copy web.events --from-backup $DIR/missing
topic copy web.events
tenant metrics --interval 1ms
topic create taken.orders`
)

// TestReleasedTeamInterfaces covers the tenant file, the keys that a team sets, its client files and
// metrics, and the copy of its topics.
func TestReleasedTeamInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "teams", "0.5.0", func(t *testing.T, in *released.Interface) {
		c, dir := newCommandProbe(t, in), probeFiles(t, in.Release)
		settings := fixtureSettings()
		settings["credentials.file"] = filepath.Join(dir, "credentials.json")
		settings["tenants.file"] = filepath.Join(dir, "declared.yaml")
		replaceFile(t, settings["tenants.file"], declaredTeams)
		n := c.start(settings)
		b := &brokerProbe{commandProbe: c, dir: dir, nodes: []*node{n}}

		b.runAll(teamCommands)
		replaceFile(t, settings["tenants.file"], declaredTeams+"  - {name: taken}\n") // stays pending
		dialAs(t, n.sasl, "alice", "a-secret").newTopic("orders")
		c.mustRun("shop.orders,0,0\n", "group", "reset", "shop.billing", "--from-file", "-", "--yes", "--bootstrap-server", n.plain)
		exporter := c.startExporter(filepath.Join(dir, "shop.properties"))
		in.Repeat(func() {
			exceedTenantLimits(t, n)
			for _, route := range []string{"/v1/status", "/v1/policy", "/v1/topics?owner=tenant:web", "/v1/groups?owner=tenant:shop"} {
				in.AddRoute(n.http, "GET", route)
			}
			in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
			in.AddMetrics(in.AddRoute(exporter, "GET", "/metrics"))
			b.runAll("tenant list\ntenant describe shop")
		})
	})
}

// TestReleasedFairLimitInterfaces covers what appears only once a team holds half of its fair limit.
func TestReleasedFairLimitInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "fair-limit", "0.7.0", func(t *testing.T, in *released.Interface) {
		c, dir := newCommandProbe(t, in), probeFiles(t, in.Release)
		settings := fixtureSettings()
		settings["credentials.file"], settings["max.connections"] = filepath.Join(dir, "credentials.json"), "100"
		n := c.start(settings)
		b := &brokerProbe{commandProbe: c, dir: dir, nodes: []*node{n}}

		b.runAll(`tenant create web --namespace --client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/web.properties
			tenant create shop --users alice,shop --adopt --namespace --client-address SASL_PLAINTEXT://$SASL --client-properties $DIR/shop.properties`)
		dial(t, n.plain).newTopic("web.events") // a tenant that is alone has no fair limit
		for range 60 {
			dialAs(t, n.sasl, "alice", "a-secret").versions()
		}
		exporter := c.startExporter(filepath.Join(dir, "shop.properties"))
		in.Repeat(func() {
			in.AddRoute(n.http, "GET", "/v1/tenants")
			in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
			in.AddMetrics(in.AddRoute(exporter, "GET", "/metrics"))
			b.runAll("tenant describe shop")
		})
	})
}

// Since 0.7.0, a broker says why its fast commits are paused.
func TestReleasedKeysOfPausedFastCommits(t *testing.T) {
	got, err := json.Marshal(admin.FastCommits{State: "paused", Reason: "r", Detail: "d"})
	noErrors(t, err)
	expectEqual(t, "fast_commits", string(got), `{"state":"paused","reason":"r","detail":"d"}`)
}

// Since 0.6.0, these reports have the key "waiting", but only on a saturated broker.
func TestReleasedKeysOfAWait(t *testing.T) {
	for want, wait := range map[string]turns.Waiting{
		`"waiting":{"for":"disk","share":0.5}`: {For: turns.ForDisk.String(), Share: 0.5},
		// Since 0.11.0.
		`"waiting":{"for":"cpu","share":0.5,"cpu_limit_cores":0.25}`: {For: turns.ForCPU.String(), Share: 0.5, CPULimit: 0.25},
		// Since 0.12.0.
		`"waiting":{"for":"memory","share":0.5}`: {For: turns.ForMemory.String(), Share: 0.5},
	} {
		for _, value := range []any{
			report.ClientUsage{Waiting: wait}, top.Row{Waiting: wait}, tenantadmin.Status{Waiting: wait},
			stored.Status{Waiting: wait}, stored.ApplicationStatus{Waiting: wait},
		} {
			got, err := json.Marshal(value)
			noErrors(t, err)
			if !strings.Contains(string(got), want) {
				t.Errorf("%T: got %s, want it to contain %s", value, got, want)
			}
		}
	}
}

// startExporter runs "tenant metrics" with a member's client file, and returns its address.
func (p *program) startExporter(login string) string {
	address := harness.FreeAddress()
	process, err := harness.Start(p.command("tenant", "metrics", "--listen", address, "--interval", "1s", "--command-config", login))
	noErrors(p.t, err)
	p.t.Cleanup(process.Kill)
	noErrors(p.t, process.WaitUntil(func() bool { return harness.IsListening(address) }))
	return address
}
