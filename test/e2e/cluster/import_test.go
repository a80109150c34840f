//go:build e2e

package cluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/admin"
	"kaasd/test/harness"
)

func TestImportSingleNode(t *testing.T) {
	s := &scenario{t: t, Cluster: harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--cluster-lease=5m")}
	single := harness.RunSingleNode(t)
	harness.CreateTopic(t, []string{single.Address}, "events", 1, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(single.Address), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.must(err)
	defer client.Close()
	s.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte("imported")}).FirstErr())

	wantImport := func(code int, pattern string) {
		t.Helper()
		cmd := harness.Command(s.Binary, append([]string{"cluster", "import", "--data-dir", single.DataDir}, s.StoreFlags()...)...)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(pattern).Match(out) {
			t.Fatalf("got %q and error %v, want exit code %d and %q", out, err, code, pattern)
		}
	}
	wantImport(1, "is in use .*stop the broker first")
	single.Kill()
	wantImport(3, "was not shut down cleanly")
	s.must(single.Start())
	s.must(single.Stop())
	wantImport(0, `uploading partitions: 1 of 1, .*\nimported cluster \S+: 1 topic, 1 partition`)
	wantImport(1, "etcd already holds a cluster")

	s.must(s.Grow(2))
	s.write("events", "appended")
	s.wantRecord("events", 0, "imported")
	s.wantRecord("events", 1, "appended")
}

func TestImportAndRecoverPrintJSON(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t))}
	single := harness.RunSingleNode(t)
	harness.CreateTopic(t, []string{single.Address}, "events", 2, nil)
	s.must(single.Stop())

	wantJSON := func(command, flag, keys string) {
		t.Helper()
		out, err := harness.Command(s.Binary, slices.Concat([]string{"cluster", command, "-o", "json"}, s.StoreFlags(), []string{flag})...).Output()
		s.must(err)
		var got map[string]any
		s.must(json.Unmarshal(out, &got))
		if strings.Join(slices.Sorted(maps.Keys(got)), " ") != keys || got["topics"] != 1.0 || got["partitions"] != 2.0 {
			t.Errorf("%s: got %s, want 1 topic, 2 partitions and the keys %s", command, out, keys)
		}
	}
	wantJSON("import", "--data-dir="+single.DataDir, "bytes cluster_id partitions topics")
	wantJSON("recover", "--cluster-etcd-endpoints="+harness.RunEtcd(t, 1).Endpoints()[0], "bytes cluster_id metadata_time partitions topics warnings")
}

func TestImportKeepsTheMeaningOfQuotas(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--quota-scope=cluster")}
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	s.must(os.WriteFile(policy, []byte("version: 1\nquotas:\n  - {user: alice, produce: 300KiB, burst: 5s}\n"), 0o600))
	single := harness.RunSingleNode(t, "--quota-policy-file="+policy)
	harness.CreateTopic(t, []string{single.Address}, "events", 1, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(single.Address))
	s.must(err)
	defer client.Close()
	s.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte("measured")}).FirstErr())
	wantImport := func(flags string, code int, pattern string) {
		t.Helper()
		args := []string{"cluster", "import", "--data-dir", single.DataDir, "--quota-policy-file", policy, "--http-listen", single.HTTP}
		cmd := harness.Command(s.Binary, slices.Concat(args, s.StoreFlags(), strings.Fields(flags))...)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !regexp.MustCompile("(?s)"+pattern).Match(out) {
			t.Fatalf("%s: got %q and error %v, want exit code %d and %q", flags, out, err, code, pattern)
		}
	}
	const refusal = `quota.scope must be set.*user alice has 300 KiB/s.*three allow 900 KiB/s`
	wantImport("--dry-run", 2, refusal)
	wantImport("--dry-run --quota-scope=cluster", 0, `multiply these by the number of brokers: user alice \(5s\).*stop drops the quotas.*would import .*1 topic`)
	wantImport("--dry-run --quota-scope=cluster --cluster-s3-bucket=missing", 1, "missing")
	s.must(single.Stop())
	wantImport("", 2, refusal)
	wantImport("--quota-scope=broker --dry-run", 0, `^note: cannot ask the node[^\n]*\nwould import`)
	wantImport("--quota-scope=cluster", 0, "imported cluster")
	s.must(s.Grow(2))
	var peaks admin.Peaks
	s.must(getJSON(s.Node(2).HTTP, "/v1/usage/peaks?brokers=all", &peaks))
	if len(peaks.Users) != 1 || peaks.Users[0].Name != "ANONYMOUS" {
		t.Errorf("got the peaks %+v, want those of ANONYMOUS", peaks.Users)
	}

	// No broker names a model, and one request must reach them all.
	harness.Run(t, harness.Command(s.Binary, "quota", "set", "--bootstrap-server", s.Node(1).Address, "--client-id", "flood", "produce=50KiB"))
	s.eventually(func() error {
		var quotas admin.Quotas
		if err := getJSON(s.Node(2).HTTP, "/v1/quotas?client_id=flood", &quotas); err != nil || len(quotas.Entities) != 1 {
			return fmt.Errorf("got the quotas %+v and error %v on broker 2, want that of flood", quotas.Entities, err)
		}
		return nil
	})
}
