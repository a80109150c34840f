//go:build !nocluster

package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/test/released"
	"kaasd/test/soak"
)

func TestExpiringQuotaReachesEveryBroker(t *testing.T) {
	t.Parallel()
	inBothQuotaModels(t, func(t *testing.T, withModel func(*broker.Config)) {
		c := brokertest.StartCluster(t, 2, withModel)
		onAll := func(want string) {
			t.Helper()
			for _, b := range c.Brokers() {
				awaitQuotas(t, b.Plain, want)
			}
		}
		quotaCommand(t, c.Broker(2).Plain, "set --user a produce=5000")
		quotaCommand(t, c.Broker(2).Plain, "set --user a produce=1000 --for 1h")
		onAll("a producer_byte_rate=1000")
		quotaCommand(t, c.Broker(1).Plain, "unset --user a produce")
		onAll("a producer_byte_rate=5000")

		quotaCommand(t, c.Broker(1).Plain, "set --user a produce=1000 --for 1h")
		expectEqual(t, "quotas of a broker that joins later", plainQuotas(t, c.Start(3).Plain), "a producer_byte_rate=1000")
		c.AwaitBalance()
		quotaCommand(t, c.Broker(3).Plain, "set --user b fetch=2000 --for 2s")
		c.Kill(1) // the controller
		onAll("a producer_byte_rate=1000")
	})
}

// TestReleasedExpiringQuotas opens data format 8 and version 7 of a cluster. The fixtures hold a value that has
// ended since. Its audit line shows that all of it was read.
func TestReleasedExpiringQuotas(t *testing.T) {
	soak.NeverRaced(t)
	if r, ok := released.Recording(); ok {
		recordExpiringQuotas(newProgram(t, r))
	}
	t.Parallel()
	check := func(t *testing.T, f fixture, b *brokertest.Broker, logs *observer.ObservedLogs) {
		state := plainQuotas(t, b.Plain)
		for _, line := range logs.FilterMessage("quota expired").All() {
			x := line.ContextMap()
			state += fmt.Sprintf("\n%s %s=%g by %s until %s", x["entity"], x["key"], x["value"], x["set_by"], x["end"].(time.Time).UTC())
		}
		expectLines(t, state, f.state(t))
	}
	forEachFixture(t, "expiring-quotas-data.zip", func(t *testing.T, f fixture) {
		core, logs := observer.New(zap.InfoLevel)
		check(t, f, brokertest.StartLogged(t, zap.New(core), fixtureOptions, withDataDir(f.extract(t))), logs)
	})
	forEachFixture(t, "expiring-quotas-cluster.zip", func(t *testing.T, f fixture) {
		started, recovered := newFixtureCluster(t), newFixtureCluster(t)
		f.load(t, etcdDir, started.KV, started.Bucket)
		f.recover(t, "none/", recovered)
		for _, c := range []*brokertest.Cluster{started, recovered} {
			core, logs := observer.New(zap.InfoLevel)
			c.Log = zap.New(core)
			check(t, f, c.Start(1), logs)
		}
	})
}

func recordExpiringQuotas(p *program) {
	t := p.t
	var lastEnd time.Time
	populate := func(n *node) (state string) {
		p.mustRun("", "quota", "set", "--user", "a", "produce=5000", "--bootstrap-server", n.plain)
		state = plainQuotas(t, n.plain)
		p.mustRun("", "quota", "set", "--user", "a", "produce=1000", "--for", "20s", "--bootstrap-server", n.plain)
		var described struct {
			Quotas []struct{ Expiring []struct{ End time.Time } }
		}
		noErrors(t, json.Unmarshal(p.mustRun("", "quota", "describe", "-o", "json", "--bootstrap-server", n.plain), &described), n.Stop())
		lastEnd = described.Quotas[0].Expiring[0].End
		return fmt.Sprintf("%s\nuser a producer_byte_rate=1000 by ANONYMOUS until %s", state, lastEnd)
	}
	n := p.start(fixtureSettings())
	state := populate(n)
	noErrors(t, os.RemoveAll(filepath.Join(n.dataDir, ".control")))
	writeFixture(p, "expiring-quotas-data", os.DirFS(n.dataDir), state)

	s, settings, files := runStores(t), fixtureSettings(), fstest.MapFS{}
	settings["cluster.shards"] = fmt.Sprint(fixtureShards)
	state = populate(p.start(settings, s.brokerFlags(1)...))
	s.copyKeys(t, files, etcdDir, 0)
	s.copyObjects(t, files)
	writeFixture(p, "expiring-quotas-cluster", files, state)
	time.Sleep(time.Until(lastEnd))
}
