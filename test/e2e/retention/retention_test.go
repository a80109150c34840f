//go:build e2e

package retention

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"

	"kaasd/test/harness"
)

func kaasd(t *testing.T, address, line string) string {
	return harness.Run(t, harness.CommandLine(harness.Binary(t), address, line))
}

func createShop(t *testing.T, address string) {
	kaasd(t, address, fmt.Sprintf("tenant create shop --admins= --total-retention %d --max-storage %d", total, 2*total))
}

func wantDeletions(t *testing.T, b *harness.Broker, tenant string) {
	series := fmt.Sprintf("kaasd_total_retention_deleted_bytes_total{tenant=%q}", tenant)
	if got := b.Metrics(t)[series] / total; got < 4.5 || got > 5.1 {
		t.Errorf("%s is %.2f times the total, want a little less than 5", series, got)
	}
}

func TestBrokerKeepsItsTotal(t *testing.T) {
	t.Parallel()
	b := harness.RunSingleNode(t, fmt.Sprint("--log-retention-total-bytes=", total))
	newTeam(t, b.Address).run(func() {})
	wantDeletions(t, b, "")
}

func TestTeamKeepsItsTotalOnOneNode(t *testing.T) {
	t.Parallel()
	b := harness.RunSingleNode(t)
	createShop(t, b.Address)
	shop := newTeam(t, b.Address)
	shop.run(func() {})
	wantDeletions(t, b, "shop")

	// The total survives a backup and an import, and Kafka's tools can change it.
	backup := filepath.Join(t.TempDir(), "backup")
	harness.Run(t, harness.Command(b.Binary, "storage", "backup", backup, "--data-dir", b.DataDir))
	harness.Must(t, b.Stop())
	restored := harness.NewBroker(b.Binary, backup)
	restored.Run(t)
	harness.Must(t, restored.Stop())
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t))
	harness.Run(t, harness.Command(c.Binary, append([]string{"cluster", "import", "--data-dir", backup}, c.StoreFlags()...)...))
	harness.Must(t, c.Grow(1))
	shop.addresses = c.Addresses()
	shop.checkKept(total)
	wantStatus(t, c.Node(1))
	harness.RunTool(t, "ConfigCommand", "--bootstrap-server", c.Node(1).Address, "--alter",
		"--entity-type", "brokers", "--entity-default", "--add-config", "kaasd.tenant.shop.total_retention=30MiB")
	shop.checkKept(30 << 20)
}

func TestTeamKeepsItsTotalThroughRestartsAndAKill(t *testing.T) {
	t.Parallel()
	// With the defaults, the bucket would shrink only after ten minutes, and drop a crash's orphans after a day.
	c := harness.RunCluster(t, 3, "--cluster-gc-delay=3s", "--cluster-gc-scan-interval=10s", "--cluster-checkpoint-interval=10s")
	createShop(t, c.Node(1).Address)
	shop := newTeam(t, c.Addresses()...)
	shop.run(func() {
		for i, n := range c.Nodes {
			shop.awaitTotals(1 + i)
			harness.Must(t, n.Stop())
			harness.Must(t, n.Start())
		}
		shop.awaitTotals(4)
		c.Node(2).Kill()
		shop.awaitTotals(5)
		harness.Must(t, c.Node(2).Start())
	})
	wantStatus(t, c.Node(1))
	harness.Eventually(t, func() error {
		var size float64
		for object := range c.MinIO.Client.ListObjects(t.Context(), c.MinIO.Bucket, minio.ListObjectsOptions{Recursive: true}) {
			harness.Must(t, object.Err)
			size += float64(object.Size) / total
		}
		if size >= 1.5 {
			return fmt.Errorf("the bucket holds %.2f times the total, want less than 1.5", size)
		}
		return nil
	})
}

// wantStatus checks that the command and the HTTP API add up the parts of all brokers.
func wantStatus(t *testing.T, n *harness.Node) {
	type status struct {
		Total struct{ Limit, Used int64 } `json:"total_retention"`
	}
	harness.Eventually(t, func() error {
		var described struct{ Status status }
		harness.Must(t, json.Unmarshal([]byte(kaasd(t, n.Address, "tenant describe shop -o json")), &described))
		resp, err := http.Get("http://" + n.HTTP + "/v1/tenants?brokers=all&search=shop")
		harness.Must(t, err)
		defer resp.Body.Close()
		var listed struct{ Tenants [1]status }
		harness.Must(t, json.NewDecoder(resp.Body).Decode(&listed))
		got := described.Status.Total
		if got != listed.Tenants[0].Total || got.Limit != total || got.Used < total || got.Used > total*3/2 {
			return fmt.Errorf("got %+v from the command and %+v over HTTP, want a little more than %d in use", got, listed.Tenants[0].Total, total)
		}
		return nil
	})
}
