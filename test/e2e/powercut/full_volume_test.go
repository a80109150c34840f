//go:build e2e && linux

package powercut

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// overwritesInPlace has the file systems on which a start needs no free space.
var overwritesInPlace = []string{"ext4", "xfs"}

// Another program takes the last free space between a power cut and the start.
func TestFullVolumeAfterACut(t *testing.T) {
	onFileSystems(t, overwritesInPlace, func(t *testing.T, binary, kind string) {
		for name, partitions := range map[string]int32{"offsets": 1, "300 partitions": 300} {
			t.Run(name, func(t *testing.T) {
				n := cutAndFill(t, binary, kind, partitions)
				harness.Must(t, n.Start())
				n.wide.check()
				n.checkReportsNoLoss()
				n.deleteAndCheck()
			})
		}
	})
}

// 0.13.0 keeps no space for the replay, so some logs must wait for a deletion.
func TestFullVolumeAfterACutOfAnOlderRelease(t *testing.T) {
	onFileSystems(t, overwritesInPlace, func(t *testing.T, binary, kind string) {
		n := cutAndFill(t, harness.Release(t, harness.Releases["0.13.0"]), kind, 300)
		n.Binary = binary
		harness.Must(t, n.Start())
		unserved := 0
		for p, want := range n.wide.want {
			got, err := n.tryRead(n.wide.name, int32(p), 0)
			if err != nil {
				unserved++
			} else if len(got) != len(want) {
				t.Fatalf("wide-%d serves %d records, want %d or an error", p, len(got), len(want))
			}
		}
		offline := int(n.Metrics(t)[offlineLogs])
		t.Logf("%d partitions are not served, and %d logs are offline", unserved, offline)
		if offline < unserved {
			t.Error("want each of them counted as offline")
		}
		n.deleteAndCheck()
	})
}

// fullNode is a stopped node on a full volume, whose write-ahead log has records, offsets and transactions.
type fullNode struct {
	*node
	wide     *topic
	transfer *kgo.Client // has committed "first", and written "second"
}

const fullOffset = 100

func cutAndFill(t *testing.T, binary, kind string, partitions int32) *fullNode {
	n := &fullNode{node: startNode(t, binary, mountSmallVolume(t, kind))}
	ballast := n.createTopic("ballast", 1, nil)
	for range 60 {
		ballast.write(900_000)
	}
	n.wide = n.createTopic("wide", partitions, nil)
	n.createTopic("transfers", 1, nil)
	n.transfer = newClient(t, n.Address, kgo.TransactionalID("transfer"), kgo.TransactionTimeout(harness.Timeout))
	_, err := beginTransaction(t.Context(), n.transfer, "first", "transfers")
	harness.Must(t, err)
	harness.Must(t, n.transfer.EndTransaction(t.Context(), kgo.TryCommit))
	for range 3 {
		n.wide.write(2000)
	}
	conn := n.dial()
	for offset := range int64(fullOffset) {
		harness.Must(t, commitOffset(conn, "readers", n.wide.name, offset+1))
	}
	_, err = beginTransaction(t.Context(), n.transfer, "second", "transfers")
	harness.Must(t, err)
	n.cutPower()
	n.volume.fill(t, 0)
	return n
}

// deleteAndCheck frees space as an operator does. Everything must then be back without a restart, and be durable.
func (n *fullNode) deleteAndCheck() {
	t := n.t
	n.deleteTopic("ballast")
	for _, p := range n.wide.partitions {
		harness.Eventually(t, func() error {
			_, err := n.tryRead(n.wide.name, p, 0)
			return err
		})
	}
	n.wide.check()
	n.checkOffset("readers", n.wide.name, fullOffset)
	harness.Must(t, n.transfer.EndTransaction(t.Context(), kgo.TryCommit))
	want := []string{"first", "second"}
	if err := n.WaitUntil(func() bool { return slices.Equal(n.readCommitted("transfers", 0), want) }); err != nil {
		t.Errorf("got the transfers %q, want %q", n.readCommitted("transfers", 0), want)
	}
	n.checkReportsNoLoss()

	probe := n.createTopic("probe", 1, nil)
	harness.Eventually(t, func() error { return probe.tryWrite(100) }) // until the broker has seen the space
	n.wide.writeAndCut()
	n.restartAndCheck(n.wide)
	n.checkOffset("readers", n.wide.name, fullOffset)
	n.stopAndVerify()
}
