//go:build !nocluster

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"kaasd/internal/broker/brokertest"
	"kaasd/test/released"
)

// TestReleasedTenants opens data format 3 and version 2 of a cluster, which add stored tenants.
func TestReleasedTenants(t *testing.T) {
	if r, ok := released.Recording(); ok && r.Since("0.4.0") {
		recordTenantsOnOneNode(newProgram(t, r))
		recordTenantsInCluster(newProgram(t, r))
	}
	t.Parallel()
	forEachFixture(t, "tenants-data.zip", func(t *testing.T, f fixture) {
		dir := f.extract(t)
		newProgram(t, released.Current).mustRun("", "storage", "verify", dir)
		expectLines(t, describeTenantState(t, brokertest.Start(t, fixtureOptions, withDataDir(dir)).Plain), f.state(t))
	})
	forEachFixture(t, "tenants-cluster.zip", func(t *testing.T, f fixture) {
		started, recovered := newFixtureCluster(t), newFixtureCluster(t)
		f.load(t, etcdDir, started.KV, started.Bucket)
		f.recover(t, "none/", recovered)
		for _, c := range []*brokertest.Cluster{started, recovered} {
			expectLines(t, describeTenantState(t, c.Start(1).Plain), f.state(t))
			expectClusterHasTenants(t, c, true)
		}
	})
}

// populateTenants sets every key, and leaves a deleted tenant in the log.
func populateTenants(t *testing.T, address string) {
	p := dial(t, address)
	for _, ops := range []string{
		"shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.;shop.access=acl;shop.namespace=false;gone.users=gone",
		"shop.produce=20MiB;shop.fetch=40MiB;shop.burst=10s;shop.request=50%;shop.weight=2;shop.mode=observe",
		"shop.max_storage=1GiB;shop.max_partitions=10;shop.max_groups=11;shop.max_transactional_ids=12;shop.max_connections=13",
		"broker.produce=1GiB;broker.fetch=2GiB;broker.mode=enforce;gone.users",
	} {
		noErrors(t, p.alterTenants(ops, false))
	}
}

func describeTenantState(t *testing.T, address string) string {
	return fmt.Sprintln(dial(t, address).describeTenants())
}

func recordTenantsOnOneNode(p *program) {
	n := p.start(fixtureSettings())
	populateTenants(p.t, n.plain)
	state := describeTenantState(p.t, n.plain)
	noErrors(p.t, n.Stop(), os.RemoveAll(filepath.Join(n.dataDir, ".control")))
	writeFixture(p, "tenants-data", os.DirFS(n.dataDir), state)
}

func recordTenantsInCluster(p *program) {
	t, s, settings := p.t, runStores(p.t), fixtureSettings()
	settings["cluster.shards"] = fmt.Sprint(fixtureShards)
	n := p.start(settings, s.brokerFlags(1)...)
	populateTenants(t, n.plain)
	state := describeTenantState(t, n.plain)
	noErrors(t, n.Stop())
	files := fstest.MapFS{}
	s.copyKeys(t, files, etcdDir, 0)
	s.copyObjects(t, files)
	writeFixture(p, "tenants-cluster", files, state)
}
