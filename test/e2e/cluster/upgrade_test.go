//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	"kaasd/test/released"
	"kaasd/test/soak"
)

// newFormat is the first format that a release cannot read. It is empty if the release reads all.
type newFormat struct {
	command string // uses it with each of flags; the default creates a tenant
	flags   []string
	group   string            // if set, configs are of this group instead
	configs map[string]string // of a tenant that uses it
	lack    string            // why the current broker rejects those configs beside the release
	advice  string            // of a command whose request reaches the release instead
	refusal string            // why the release refuses a cluster that has it

	show, shown string // a command, and a part of its output after the format's first use
}

var (
	storedTenants = newFormat{
		flags:   []string{"--produce=1MiB"},
		configs: map[string]string{"users": "shop"},
		lack:    "would ignore stored tenants",
		advice:  "one of its brokers runs kaasd 0.3.0 or earlier",
		refusal: "version 2, but this release reads version 1 (upgrade kaasd)",
	}
	teamKeys = newFormat{
		flags:   []string{"--self-service", "--protected=orders", "--restricted=shop.reader", "--namespace --imports=clicks=web.events"},
		configs: map[string]string{"users": "shop", "prefix": "shop.", "protected": "orders"},
		lack:    "cannot read the tenant keys",
		advice:  "a broker runs an earlier release of kaasd, which does not know the tenant key",
		refusal: "version 3, but this release reads version 2 (upgrade kaasd)",
	}
	totalRetention = newFormat{
		flags:   []string{"--total-retention=1GiB"},
		configs: map[string]string{"users": "shop", "prefix": "shop.", "total_retention": "1GiB"},
		lack:    "cannot read the tenant key total_retention",
		advice:  teamKeys.advice,
		refusal: "version 5, but this release reads version 4 (upgrade kaasd)",
	}
	deadLetters = newFormat{
		command: "topic create dlq",
		flags:   []string{"--config=errors.deadletterqueue.group.enable=true"},
		group:   "workers",
		configs: map[string]string{"errors.deadletterqueue.topic.name": "dlq"},
		lack:    "cannot read dead-letter topics",
		advice:  "dead-letter topics are not supported",
		refusal: "version 6, but this release reads version 5 (upgrade kaasd)",
		show:    "topic describe dlq",
		shown:   "errors.deadletterqueue.group.enable",
	}
)

// TestUpgradeAndRollBack runs an earlier release beside this one, and goes back to it until
// a new feature raises the format.
func TestUpgradeAndRollBack(t *testing.T) {
	t.Parallel()
	formats := map[string]newFormat{
		"0.2.0": storedTenants, "0.3.0": storedTenants, "0.4.0": teamKeys, "0.5.0": {}, "0.6.0": {}, "0.7.0": {},
		"0.8.0": totalRetention, "0.9.0": deadLetters, "0.10.0": {}, "0.11.0": {},
	}
	for version, format := range formats {
		t.Run(version, func(t *testing.T) {
			if version != harness.NewestRelease {
				soak.Only(t)
			}
			t.Parallel()
			u := prepareUpgrade(t, version, format)
			if version == "0.2.0" {
				// Its brokers neither advance the heartbeat nor record their settings or their version.
				u.run("devel")
				return
			}
			u.shareSettings()
			u.run(version)
		})
	}
}

// Commands and the tenant file say that a broker of 0.4.0 is in their way. The file applies once it is gone.
func TestNewTenantFeaturesWaitForTheLastOldBroker(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	u := prepareUpgrade(t, "0.4.0", teamKeys)
	path := filepath.Join(t.TempDir(), "tenants.yaml")
	u.must(os.WriteFile(path, []byte("version: 2\ntenants: [{name: shop, produce: 1MiB}]"), 0o600))
	u.BinaryFlags = func(int32) map[string][]string { return map[string][]string{u.current: {"--tenants-file", path}} }
	awaitOutput := func(line, want string) {
		u.eventually(func() error {
			if out, err := u.command(line).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
				return fmt.Errorf("%s: got %q and error %v, want %q", line, out, err, want)
			}
			return nil
		})
	}
	u.must(u.Grow(2))
	harness.Run(t, u.command("tenant create crm --admins="))
	for _, line := range []string{"tenant set crm --protected=orders", "user add crm.reader --restricted --password-stdin"} {
		cmd := u.command(line)
		cmd.Stdin = strings.NewReader("a-long-password\n")
		u.wantExit(cmd, 5, u.format.advice)
	}
	u.restart(u.current, u.Node(1))
	awaitOutput("tenant list", "broker 2 runs kaasd 0.4.0")
	u.restart(u.current, u.Node(2))
	awaitOutput("tenant export", "name: shop")
	u.stopAll()
	u.wantReleaseRefused()
}

// upgrade is a scenario whose brokers begin with the binary of a release.
type upgrade struct {
	*scenario
	released, current string
	format            newFormat
	hasTenants        bool // the release can store them
}

func prepareUpgrade(t *testing.T, version string, format newFormat) *upgrade {
	if format.command == "" {
		format.command = "tenant create shop --admins="
		format.show, format.shown = "tenant export", "name: shop"
	}
	binary := harness.Release(t, harness.Releases[version])
	s := prepareScenario(t, harness.RunEtcd(t, 1), 4*time.Second)
	u := &upgrade{scenario: s, released: binary, current: s.Binary, format: format}
	u.hasTenants = released.Release(version).Since("0.4.0")
	s.Binary = binary
	s.defaultClients = true
	s.Flags = append(s.Flags, "--authorizer-class-name=acl", "--super-users=User:ANONYMOUS")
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
	readsAll := u.format.refusal == ""
	if readsAll {
		harness.Run(u.t, u.createTenant("--self-service --protected=orders"))
	} else {
		u.wantFormatRejected("broker 3 runs kaasd " + reported + ", which " + u.format.lack)
	}
	if u.hasTenants {
		harness.UseCommands(u.t, u.current, u.Node(1).Address, "new")
	}
	u.restartWith(u.current, u.Node(3))
	if u.hasTenants {
		harness.UseCommands(u.t, u.released, u.Node(1).Address, "old")
	}
	tenants := harness.Run(u.t, u.command("tenant export"))

	u.restartWith(u.released, u.Nodes...)
	if u.hasTenants {
		if got := harness.Run(u.t, u.command("tenant export")); got != tenants {
			u.t.Errorf("got the tenants\n%swant\n%s", got, tenants)
		}
	}
	u.awaitMetric(`kaasd_cluster_gc_deleted_objects_total{reason="wal"}`)
	u.restartWith(u.current, u.Nodes...)
	if u.fence.copies > 0 && !u.hasFastCommits() {
		u.t.Errorf("got %d values with copies in etcd, want none without the setting", u.fence.copies)
	}
	if readsAll {
		u.verify()
		return
	}

	harness.Run(u.t, u.useFormat(0))
	u.stopAll()
	u.wantReleaseRefused()
	u.must(u.Start())
	u.awaitHealthy()
	if got := harness.Run(u.t, u.command(u.format.show)); !strings.Contains(got, u.format.shown) {
		u.t.Errorf("%s: got %q, want %q", u.format.show, got, u.format.shown)
	}
	u.verify()

	snapshot := u.Etcd.Snapshot(u.t)
	u.stopAll()
	u.Binary = u.current
	u.Etcd.Restore(u.t, snapshot)
	u.wantStartError(etcdBehind)

	// Without etcd, the bucket alone must stop the release.
	u.wipeEtcd()
	u.wantExit(harness.Command(u.released, append([]string{"cluster", "recover"}, u.StoreFlags()...)...), 1, u.format.refusal)
}

func (u *upgrade) restartWith(binary string, nodes ...*harness.Node) {
	u.restart(binary, nodes...)
	u.awaitHealthy()
}

func (u *upgrade) restart(binary string, nodes ...*harness.Node) {
	for _, n := range nodes {
		u.must(n.Stop())
		n.Binary = binary
		u.must(n.Start())
	}
}

// killAllBut lets the survivor take over logs from the WAL and the copies of the other release.
func (u *upgrade) killAllBut(survivor *harness.Node) {
	victims := u.except(survivor)
	var copied []string
	if u.hasFastCommits() {
		for _, n := range victims {
			copied = append(copied, u.probeOnlyInEtcd(n))
		}
	}
	for _, n := range victims {
		n.Kill()
	}
	u.awaitServing([]*harness.Node{survivor})
	for _, value := range copied {
		u.wantProbeRecord(value)
	}
	for _, n := range victims {
		n.Store.Intercept(nil)
	}
	u.must(u.Start())
}

func (u *upgrade) command(line string) *exec.Cmd {
	return harness.CommandLine(u.current, u.Node(1).Address, line)
}

func (u *upgrade) createTenant(flag string) *exec.Cmd {
	return u.command("tenant create shop --admins= " + flag)
}

func (u *upgrade) useFormat(variant int) *exec.Cmd {
	return u.command(u.format.command + " " + u.format.flags[variant%len(u.format.flags)])
}

// wantFormatRejected tries to use the new format while broker 1 is upgraded and another is not. A
// later rollback fails if that has raised the version.
func (u *upgrade) wantFormatRejected(cause string) {
	client := u.connect()
	defer client.Close()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	prefix := "kaasd.tenant.shop."
	if u.format.group != "" {
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, u.format.group
		prefix = ""
	}
	for key, value := range u.format.configs {
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: prefix + key, Value: &value}
		resource.Configs = append(resource.Configs, config)
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	resp, err := req.RequestWith(u.t.Context(), client.Broker(1))
	u.must(err)
	r := resp.Resources[0]
	if r.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(*r.ErrorMessage, cause) {
		u.t.Fatalf("got %+v, want INVALID_CONFIG and %q", r, cause)
	}
	for i := range 18 { // each of the command's requests goes to a random broker
		u.wantExit(u.useFormat(i), 5, cause, u.format.advice)
	}
}

// wantReleaseRefused starts a broker of the stopped cluster with the release.
func (u *upgrade) wantReleaseRefused() {
	before := u.listStores()
	n := u.Node(1)
	n.Binary = u.released
	err := n.Start()
	n.Binary = u.current
	if err == nil || !strings.Contains(err.Error(), "exit status 1\n") || !strings.Contains(err.Error(), u.format.refusal) {
		u.t.Fatalf("got %v, want exit code 1 and %q", err, u.format.refusal)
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
		// A store may still finish the upload of a heartbeat that a broker cancelled when it stopped.
		// The key in etcd shows whether the heartbeat has advanced.
		if !strings.HasPrefix(object.Key, u.Prefix+"/beat/") && !isChecksumProbe(object.Key) {
			lines = append(lines, fmt.Sprintf("object %s %s", object.Key, object.ETag))
		}
	}
	return lines
}

// wantExit runs a command that must fail with one of the causes.
func (s *scenario) wantExit(cmd *exec.Cmd, code int, causes ...string) {
	s.t.Helper()
	out, err := cmd.CombinedOutput()
	isNamed := func(cause string) bool { return strings.Contains(string(out), cause) }
	if cmd.ProcessState.ExitCode() != code || !slices.ContainsFunc(causes, isNamed) {
		s.t.Fatalf("%s: got %v and %q, want exit code %d and one of %q", cmd, err, out, code, causes)
	}
}
