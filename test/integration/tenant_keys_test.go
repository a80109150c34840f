//go:build !nocluster

package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/provision"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func TestOnlyANewKeyRaisesTheFormatAgain(t *testing.T) {
	t.Parallel()
	dataDir := filepath.Join(t.TempDir(), "data")
	b := brokertest.Start(t, withDataDir(dataDir))
	format := func() string {
		properties, err := os.ReadFile(filepath.Join(dataDir, "meta.properties"))
		noErrors(t, err)
		return matches(`(?m)^version=(\d+)`, properties)[0]
	}
	p := dial(t, b.Plain)
	noErrors(t, p.alterTenants("a.users=a;a.prefix=a.;a.protected=[];a.self_service", false), p.alterTenants("a.protected=t", true))
	expectRejected(t, p.alterTenants("a.protected=a.t", false), "prefix")
	noErrors(t, p.alterTenants("a.self_service=false;a.imports=[]", false))
	expectEqual(t, "format of a plain tenant", format(), "3")
	noErrors(t, p.alterTenants("a.protected=t", false))
	expectEqual(t, "format with a new key", format(), "4")
	b.Stop()

	dir, err := segment.OpenStopped(vfs.OS(), dataDir)
	noErrors(t, err)
	defer dir.Close()
	c := brokertest.StartCluster(t, 0)
	_, err = provision.Import(t.Context(), dir, provision.Options{KV: c.KV, Bucket: c.Bucket, Shards: 4})
	noErrors(t, err)
	expectClusterVersion(t, c, 3)
}

func TestOlderBrokerKeepsNewKeysOutOfACluster(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	lease, err := c.KV.Grant(t.Context(), time.Hour)
	noErrors(t, err)
	older := &registry.Broker{ID: 9, Incarnation: "older", Release: "0.4.0", MaxVersion: 2, Heartbeat: true, Leaving: true}
	_, err = registry.Register(t.Context(), c.KV, c.Broker(1).Member().Identity(), older, lease)
	noErrors(t, err)
	p := dial(t, c.Broker(1).Plain)
	noErrors(t, p.alterTenants("a.users=a;a.prefix=a.", false))
	before := p.describeTenants()
	for _, validateOnly := range []bool{true, false} {
		expectRejected(t, p.alterTenants("a.protected=t;a.fetch=1MiB", validateOnly), "broker 9 runs kaasd 0.4.0")
	}
	expectEqual(t, "keys", p.describeTenants(), before)
	expectClusterVersion(t, c, 2)
	noErrors(t, c.KV.Revoke(t.Context(), lease), p.alterTenants("a.protected=t", false))
	noErrors(t, dial(t, c.Start(2).Plain).alterTenants("b.users=b", false)) // must not lower the version
	expectClusterVersion(t, c, 3)
}

func TestBrokerWarnsAboutFileACLsOutsideANamespace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "credentials.json")
	noErrors(t, os.WriteFile(file, []byte(`{"version":2,"users":[{"username":"crm.app","authType":"tls","tlsCN":"app","acls":[
	{"resource":{"type":"topic","name":"salaries"},"operations":["Read"],"type":"deny"}]}]}`), 0o600))
	for _, when := range []string{"the namespace comes second", "the file comes second"} {
		core, logs := observer.New(zap.WarnLevel)
		b := brokertest.StartLogged(t, zap.New(core), fixtureOptions, withDataDir(filepath.Join(dir, "data")),
			func(c *broker.Config) { c.CredentialsFile = file })
		p := dial(t, b.Plain)
		noErrors(t, p.alterTenants("crm.users=crm.*;crm.prefix=crm.;crm.namespace=true", false), p.alterTenants("crm.fetch=1", false))
		expectEqual(t, "warnings if "+when, logs.FilterMessageSnippet("ACLs have no effect").Len(), 1)
		b.Stop()
	}
}
