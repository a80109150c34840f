//go:build e2e

package cluster

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// newerFormat is how releases without stored tenants refuse a cluster that has some.
const newerFormat = "version 2, but this release reads version 1 (upgrade kaasd)"

// TestUpgradeAndRollBack runs an earlier release beside this one, and goes back to it until
// the first tenant is stored.
func TestUpgradeAndRollBack(t *testing.T) {
	t.Parallel()
	t.Run("0.3.0", func(t *testing.T) {
		t.Parallel()
		u := prepareUpgrade(t, "0.3.0")
		u.shareSettings()
		u.run("0.3.0")
	})
	// Its brokers neither advance the heartbeat nor record their settings or their version.
	t.Run("0.2.0", func(t *testing.T) {
		soak.Only(t)
		t.Parallel()
		prepareUpgrade(t, "0.2.0").run("devel")
	})
}

// upgrade is a scenario whose brokers begin with the binary of a release.
type upgrade struct {
	*scenario
	released, current string
}

func prepareUpgrade(t *testing.T, version string) *upgrade {
	released := harness.Release(t, harness.Releases[version])
	s := prepareScenario(t, harness.RunEtcd(t, 1), 4*time.Second)
	u := &upgrade{scenario: s, released: released, current: s.Binary}
	s.Binary = released
	return u
}

// shareSettings gives the release the flags of selectSettings too.
func (u *upgrade) shareSettings() {
	selected := u.BinaryFlags
	if selected == nil {
		return
	}
	u.BinaryFlags = func(id int32) map[string][]string {
		flags := selected(id)
		flags[u.released] = flags[u.current]
		return flags
	}
}

// run takes the version that the release reports.
func (u *upgrade) run(reported string) {
	u.must(u.Grow(brokers))
	u.startLoad()
	u.awaitHealthy()

	u.restartWith(u.current, u.Node(1))
	u.killAllBut(u.Node(3))
	u.awaitHealthy()
	u.killAllBut(u.Node(1))
	u.restartWith(u.current, u.Node(2))
	u.wantTenantRejected("broker 3 runs kaasd " + reported + ", which would ignore stored tenants")
	u.restartWith(u.current, u.Node(3))

	u.restartWith(u.released, u.Nodes...)
	u.awaitMetric(`kaasd_cluster_gc_deleted_objects_total{reason="wal"}`)
	u.restartWith(u.current, u.Nodes...)

	harness.Run(u.t, u.createTenant())
	u.stopAll()
	u.wantReleaseRefused()
	u.must(u.Start())
	u.awaitHealthy()
	if got := harness.Run(u.t, u.tenantCommand("export")); !strings.Contains(got, "name: shop") {
		u.t.Errorf("got the tenants %q, want shop", got)
	}
	u.verify()

	snapshot := u.Etcd.Snapshot(u.t)
	u.stopAll()
	u.Binary = u.current
	u.Etcd.Restore(u.t, snapshot)
	u.wantStartError(etcdBehind)

	// Without etcd, the bucket alone must stop the release.
	u.wipeEtcd()
	u.wantExit(harness.Command(u.released, append([]string{"cluster", "recover"}, u.StoreFlags()...)...), 1, newerFormat)
}

func (u *upgrade) restartWith(binary string, nodes ...*harness.Node) {
	for _, n := range nodes {
		u.must(n.Stop())
		n.Binary = binary
		u.must(n.Start())
	}
	u.awaitHealthy()
}

// killAllBut lets the survivor take over logs from the WAL of the other release.
func (u *upgrade) killAllBut(survivor *harness.Node) {
	for _, n := range u.except(survivor) {
		n.Kill()
	}
	u.awaitServing([]*harness.Node{survivor})
	u.must(u.Start())
}

func (u *upgrade) tenantCommand(args ...string) *exec.Cmd {
	return harness.Command(u.current, append([]string{"tenant", "--bootstrap-server", u.Node(1).Address}, args...)...)
}

func (u *upgrade) createTenant() *exec.Cmd {
	return u.tenantCommand("create", "shop", "--admins=", "--produce=1MiB")
}

// wantTenantRejected tries to store a tenant while broker 1 is upgraded and another is not. A
// later rollback fails if that has raised the version.
func (u *upgrade) wantTenantRejected(cause string) {
	client := u.connect()
	defer client.Close()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "kaasd.tenant.shop.users", Value: new("shop")}},
	}}}
	resp, err := req.RequestWith(u.t.Context(), client.Broker(1))
	u.must(err)
	r := resp.Resources[0]
	if r.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(*r.ErrorMessage, cause) {
		u.t.Fatalf("got %+v, want INVALID_CONFIG and %q", r, cause)
	}
	for range 10 { // each of the command's requests goes to a random broker
		u.wantExit(u.createTenant(), 5, cause, "one of its brokers runs kaasd 0.3.0 or earlier")
	}
}

// wantReleaseRefused starts a broker of the stopped cluster with the release.
func (u *upgrade) wantReleaseRefused() {
	before := u.listStores()
	n := u.Node(1)
	n.Binary = u.released
	err := n.Start()
	n.Binary = u.current
	if err == nil || !strings.Contains(err.Error(), "exit status 1\n") || !strings.Contains(err.Error(), newerFormat) {
		u.t.Fatalf("got %v, want exit code 1 and %q", err, newerFormat)
	}
	if diff := cmp.Diff(before, u.listStores()); diff != "" {
		u.t.Errorf("the release changed the stores (-before +after):\n%s", diff)
	}
}

// listStores returns the revision of each key and the ETag of each object.
func (u *upgrade) listStores() (lines []string) {
	ctx := u.t.Context()
	keys, err := u.Etcd.Members[0].Client.Get(ctx, u.Prefix+"/", clientv3.WithPrefix())
	u.must(err)
	for _, key := range keys.Kvs {
		lines = append(lines, fmt.Sprintf("key %s %d", key.Key, key.ModRevision))
	}
	for object := range u.MinIO.Client.ListObjects(ctx, u.MinIO.Bucket, minio.ListObjectsOptions{Recursive: true}) {
		u.must(object.Err)
		lines = append(lines, fmt.Sprintf("object %s %s", object.Key, object.ETag))
	}
	return lines
}

// wantExit runs a command that must fail with one of the causes.
func (u *upgrade) wantExit(cmd *exec.Cmd, code int, causes ...string) {
	u.t.Helper()
	out, err := cmd.CombinedOutput()
	isNamed := func(cause string) bool { return strings.Contains(string(out), cause) }
	if cmd.ProcessState.ExitCode() != code || !slices.ContainsFunc(causes, isNamed) {
		u.t.Fatalf("%s: got %v and %q, want exit code %d and one of %q", cmd, err, out, code, causes)
	}
}
