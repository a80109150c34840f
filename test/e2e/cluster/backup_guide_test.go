//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
	"kaasd/test/stress/workload"
)

// guide runs the commands of "Backups and moves" in docs/cluster-operations.md.
type guide struct {
	*scenario
	text string
	dir  string
}

// follow runs the commands below a heading. source is the etcd for snapshots, and target
// the member to restore.
func (g guide) follow(heading string, source *harness.Etcd, target *harness.EtcdMember) {
	g.t.Helper()
	_, section, _ := strings.Cut(g.text, "\n### "+heading+"\n")
	_, commands, _ := strings.Cut(section, "```sh\n")
	commands, _, found := strings.Cut(commands, "```")
	if !found {
		g.t.Fatalf("the guide has no commands under %q", heading)
	}
	env := []string{
		"PATH=" + filepath.Dir(harness.EtcdProgram("", "etcdutl")) + ":" + harness.Cache("rclone", "bin"),
		"RCLONE_CONFIG=" + os.DevNull,
	}
	for _, remote := range []string{"STORE", "BACKUP"} {
		for name, value := range map[string]string{
			"TYPE": "s3", "PROVIDER": "Minio", "ENDPOINT": g.MinIO.URL(), "ENV_AUTH": "false",
			"ACCESS_KEY_ID": g.MinIO.AccessKey, "SECRET_ACCESS_KEY": g.MinIO.SecretKey,
		} {
			env = append(env, fmt.Sprintf("RCLONE_CONFIG_%s_%s=%s", remote, name, value))
		}
	}
	if target != nil {
		variables := map[string]string{
			"--name": "NAME", "--data-dir": "DATA_DIR", "--initial-cluster": "MEMBERS", "--initial-advertise-peer-urls": "PEER_URL",
		}
		for flag := range slices.Chunk(target.PeerFlags(), 2) {
			env = append(env, variables[flag[0]]+"="+flag[1])
		}
	}
	for line := range strings.Lines(strings.TrimSpace(commands)) {
		line = strings.TrimSuffix(strings.TrimSpace(line), " &&")
		// etcdctl is not installed. Etcd.Snapshot makes the same call.
		if file, ok := strings.CutPrefix(line, `etcdctl --endpoints "$ENDPOINT" snapshot save `); ok {
			g.must(os.Rename(source.Snapshot(g.t), filepath.Join(g.dir, file)))
			continue
		}
		cmd := harness.Command("/bin/sh", "-uc", line)
		cmd.Dir, cmd.Env = g.dir, env
		harness.Run(g.t, cmd)
	}
}

// startWith starts the brokers with a changed setting.
func (g guide) startWith(flag string) {
	g.Flags = append(g.Flags, flag)
	for _, n := range g.Nodes {
		n.Flags = append(n.Flags, flag)
	}
	g.must(g.Start())
}

func (g guide) wipe(m *harness.EtcdMember) {
	m.Kill()
	g.must(os.RemoveAll(m.DataDir))
}

func TestBackupGuide(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(harness.Root(), "docs", "cluster-operations.md"))
	harness.Must(t, err)
	g := guide{newScenario(t, 1, longLease), string(text), t.TempDir()}
	for _, bucket := range []string{"kaasd-new", "kaasd-backup"} {
		g.must(g.MinIO.Client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}))
	}

	g.stopAll()
	old, moved := g.Etcd, harness.RunEtcd(t, 1)
	member := moved.Members[0]
	g.wipe(member)
	g.follow("Move to another etcd", old, member)
	g.must(member.Start())
	g.Etcd = moved
	g.startWith("--cluster-etcd-endpoints=" + member.URL())
	g.wantStartError(etcdBehind, "--cluster-etcd-endpoints="+old.Endpoints()[0])
	g.awaitHealthy()
	g.load.Finish(t)

	g.stopAll()
	g.follow("Back up", moved, nil)
	g.must(g.Start())
	client := g.connect()
	defer client.Close()
	deleted, err := kadm.NewClient(client).DeleteTopics(t.Context(), workload.Topics...)
	g.must(err)
	g.must(deleted.Error())

	g.stopAll()
	g.wipe(member)
	g.follow("Restore", nil, member)
	g.must(member.Start())
	g.must(g.Start())

	g.stopAll()
	g.follow("Move to another bucket", nil, nil)
	g.startWith("--cluster-s3-bucket=kaasd-new")
	g.wantStartError(bucketBehind, "--cluster-s3-bucket=kaasd")
	g.load.Verify(t)
}
