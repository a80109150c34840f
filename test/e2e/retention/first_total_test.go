//go:build e2e

package retention

import (
	"crypto/rand"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// oldTeam has 40 MiB in four partitions from before its first total of 32 MiB.
type oldTeam struct {
	t       *testing.T
	address string
	client  *kgo.Client
}

const recordsPerMiB = 1 << 20 / recordBytes

func newOldTeam(t *testing.T, address string) oldTeam {
	kaasd(t, address, "tenant create shop --admins=")
	kaasd(t, address, "topic create shop.t --partitions 4")
	tm := team{t: t, addresses: []string{address}}
	old := oldTeam{t, address, tm.connect(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))}
	harness.Must(t, old.writeMiB(40))
	kaasd(t, address, "tenant set shop --total-retention 32MiB --delete-data")
	return old
}

func (o oldTeam) writeMiB(n int) error {
	var batch []*kgo.Record
	for range n * recordsPerMiB {
		r := &kgo.Record{Topic: "shop.t", Value: make([]byte, recordBytes)}
		_, _ = rand.Read(r.Value) // never fails, and defeats compression
		batch = append(batch, r)
	}
	return o.client.ProduceSync(o.t.Context(), batch...).FirstErr()
}

// awaitDeletedMiB waits until each partition has deleted its part of the first n MiB.
func (o oldTeam) awaitDeletedMiB(n int64) {
	harness.Eventually(o.t, func() error {
		starts, err := kadm.NewClient(o.client).ListStartOffsets(o.t.Context(), "shop.t")
		for index := range int32(4) {
			if got, want := starts["shop.t"][index].Offset, n*recordsPerMiB/4; got < want {
				return errors.Join(err, fmt.Errorf("partition %d begins at offset %d, want at least %d", index, got, want))
			}
		}
		return nil
	})
}

// awaitFreshReports waits until no broker counts what the others have already deleted. That takes
// three rounds of reports: one that is under way, a new one, and one that shows it was applied.
func (o oldTeam) awaitFreshReports(nodes []*harness.Node) {
	const reports = `kaasd_cluster_peer_requests_total{method="tenant/report",result="ok"}`
	want := map[int32]float64{}
	for _, n := range nodes {
		want[n.ID] = harness.Metrics(o.t, n.HTTP)[reports] + float64(3*(len(nodes)-1))
	}
	for _, n := range nodes {
		harness.Eventually(o.t, func() error {
			if got := harness.Metrics(o.t, n.HTTP)[reports]; got < want[n.ID] {
				return fmt.Errorf("broker %d has %v reports, want at least %v", n.ID, got, want[n.ID])
			}
			return nil
		})
	}
}

// limitAfterOldSegments follows the order in docs/tenants.md. Only a cluster passes its nodes.
func (o oldTeam) limitAfterOldSegments(nodes ...*harness.Node) {
	harness.Must(o.t, o.writeMiB(40))
	o.awaitDeletedMiB(40)
	o.awaitFreshReports(nodes)
	kaasd(o.t, o.address, "tenant set shop --max-storage 64MiB")
	for written := int64(8); written <= 64; written += 8 {
		harness.Must(o.t, o.writeMiB(8))
		o.awaitDeletedMiB(40 + written)
	}
}

func TestFirstTotalBeforeTheLimitRejectsNothing(t *testing.T) {
	t.Parallel()
	t.Run("single node", func(t *testing.T) { newOldTeam(t, harness.RunSingleNode(t).Address).limitAfterOldSegments() })
	t.Run("cluster", func(t *testing.T) {
		c := harness.RunCluster(t, 3)
		newOldTeam(t, c.Node(1).Address).limitAfterOldSegments(c.Nodes...)
	})
}

func TestHigherLimitEndsTheRejectionsUnderAFirstTotal(t *testing.T) {
	t.Parallel()
	shop := newOldTeam(t, harness.RunSingleNode(t).Address)
	kaasd(t, shop.address, "tenant set shop --max-storage 64MiB")
	if err := shop.writeMiB(28); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("got %v, want POLICY_VIOLATION", err)
	}
	kaasd(t, shop.address, "tenant set shop --max-storage 128MiB")
	harness.Must(t, shop.writeMiB(28))
	shop.awaitDeletedMiB(40)
}
