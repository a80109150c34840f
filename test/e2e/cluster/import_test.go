//go:build e2e

package cluster

import (
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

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
