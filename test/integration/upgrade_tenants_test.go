//go:build !nocluster

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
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
	forEachFixture(t, "tenants-file.zip", func(t *testing.T, f fixture) {
		address, current := brokertest.Start(t, fixtureOptions).Plain, newProgram(t, released.Current)
		current.mustRun("", "tenant", "apply", filepath.Join(f.extract(t), "tenants.yaml"), "--bootstrap-server", address)
		expectLines(t, string(current.mustRun("", "tenant", "export", "--bootstrap-server", address)), f.state(t))
	})
	forEachFixture(t, "tenants-cluster.zip", func(t *testing.T, f fixture) {
		started, recovered := newFixtureCluster(t), newFixtureCluster(t)
		f.load(t, etcdDir, started.KV, started.Bucket)
		f.recover(t, "none/", recovered)
		for _, c := range []*brokertest.Cluster{started, recovered} {
			expectLines(t, describeTenantState(t, c.Start(1).Plain), f.state(t))
			expectClusterVersion(t, c, 2)
		}
	})
}

// populateTenants sets every key and a quota for a prefix, and leaves a deleted tenant in the log.
func populateTenants(t *testing.T, address string) {
	p := dial(t, address)
	for _, ops := range []string{
		"shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.;shop.access=acl;shop.namespace=true;gone.users=gone",
		"shop.produce=20MiB;shop.fetch=40MiB;shop.burst=10s;shop.request=50%;shop.weight=2;shop.mode=observe",
		"shop.max_storage=1GiB;shop.max_partitions=10;shop.max_groups=11;shop.max_transactional_ids=12;shop.max_connections=13",
		"broker.produce=1GiB;broker.fetch=2GiB;broker.mode=enforce;gone.users",
	} {
		noErrors(t, p.alterTenants(ops, false))
	}
	newProgram(t, released.Current).mustRun("", "quota", "set", "--user", "shop", "--client-id-prefix", "checkout-", "produce=1MiB", "--bootstrap-server", address)
}

func describeTenantState(t *testing.T, address string) string {
	p := dial(t, address)
	state := fmt.Sprintln(p.describeTenants())
	for _, entry := range call[message.DescribeClientQuotasResponse](p, 1, &message.DescribeClientQuotasRequest{}).Entries {
		for _, part := range entry.Entity {
			state += fmt.Sprintf("%s=%s ", part.EntityType, deref(part.EntityName))
		}
		state += fmt.Sprintln(entry.Values)
	}
	return state
}

func recordTenantsOnOneNode(p *program) {
	n := p.start(fixtureSettings())
	populateTenants(p.t, n.plain)
	state := describeTenantState(p.t, n.plain)
	exported := p.mustRun("", "tenant", "export", "--bootstrap-server", n.plain)
	writeFixture(p, "tenants-file", fstest.MapFS{"tenants.yaml": {Data: exported}}, string(exported))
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
