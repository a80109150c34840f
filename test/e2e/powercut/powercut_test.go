//go:build e2e && linux

package powercut

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

const cutsPerNode = 4

// loadedNode is a node with what earlier cuts have left of its topics.
type loadedNode struct {
	*node
	reboots bool

	idempotent *kgo.Client // runs through all cuts, and fails on a sequence error
	onDisk     [eventPartitions][]string
	lost       int // events that were acknowledged or read
}

func TestPowerCuts(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		for _, flush := range []string{"", "interval", "os"} {
			for boot, reboots := range map[string]bool{"new boot ID": true, "same boot ID": false} {
				t.Run(cmp.Or(flush, "default")+"/"+boot, func(t *testing.T) {
					var flags []string
					if flush != "" {
						flags = []string{"--log-flush-interval-ms", "400"}
					}
					n := &loadedNode{node: newNode(t, binary, mountVolume(t, kind), flush, flags...), reboots: reboots}
					n.run()
				})
			}
		}
	})
}

func (n *loadedNode) run() {
	t := n.t
	n.Run(t)
	seeds := []string{n.Address}
	harness.CreateTopic(t, seeds, "events", eventPartitions, map[string]*string{"segment.bytes": new("1048576")})
	harness.CreateTopic(t, seeds, "debits", 1, map[string]*string{"flush.messages": new("1")})
	for _, topic := range []string{"credits", "left", "right"} {
		harness.CreateTopic(t, seeds, topic, 1, nil)
	}
	n.idempotent = newClient(t, n.Address, kgo.StopProducerOnDataLossDetected())
	for round := range cutsPerNode {
		n.cutUnderLoad(round)
	}
	t.Logf("%d cuts lost %d events that were acknowledged or read", cutsPerNode, n.lost)
	if n.flush == "os" && n.lost == 0 {
		t.Error("the cuts lost nothing that was unsynced, so they test nothing")
	}
	n.stopAndVerify()
}

func (n *loadedNode) cutUnderLoad(round int) {
	t := n.t
	l := startLoad(t, n.Address, round)
	batches := 50 + rand.Int64N(400)
	harness.Must(t, n.WaitUntil(func() bool { return l.batches.Load() >= batches && l.hasBegun() }))
	value := fmt.Sprint("transfer-", round)
	transfer := n.beginTransfer(value)

	n.Kill()
	l.stop()
	n.volume.cutPower(t)
	if n.reboots {
		n.changeBootID()
	}
	harness.Must(t, n.Start())

	n.checkGroups(l)
	n.checkEvents(l)
	n.checkTransactions(l)
	n.endTransfer(transfer, value)
	n.writeIdempotently()
	if n.isDurable() {
		n.checkReportsNoLoss("events")
	}
}

func (n *loadedNode) writeIdempotently() {
	n.t.Helper()
	harness.Must(n.t, n.idempotent.ProduceSync(n.t.Context(), &kgo.Record{Topic: "credits"}).FirstErr())
}

// beginTransfer leaves a transaction whose debit is synced. Its credit need not be, but a
// group's offset after that credit is. The broker can then notice the loss without a reboot.
func (n *loadedNode) beginTransfer(value string) *kgo.Client {
	t := n.t
	n.writeIdempotently()
	client := newClient(t, n.Address, kgo.TransactionalID(value), kgo.TransactionTimeout(harness.Timeout))
	credit, err := beginTransaction(t.Context(), client, value, "debits", "credits")
	harness.Must(t, err)
	harness.Must(t, commitAfter(t.Context(), client, "auditor", credit))

	// This request syncs the group log in every flush mode.
	resp, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: "shared", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: "credits", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}},
	}}}).RequestWith(t.Context(), client)
	harness.Must(t, err)
	harness.Must(t, kerr.ErrorForCode(resp.ErrorCode))
	return client
}

func (n *loadedNode) endTransfer(client *kgo.Client, value string) {
	defer client.Close()
	err := client.EndTransaction(n.t.Context(), kgo.TryCommit)
	if err != nil && n.isDurable() {
		n.t.Errorf("%s did not continue: %v", value, err)
	}
	for _, topic := range []string{"debits", "credits"} {
		if visible := slices.Contains(n.readCommitted(topic, 0), value); visible != (err == nil) {
			n.t.Errorf("%s: its commit returned %v, but visible in %s is %t", value, err, topic, visible)
		}
	}
}

// checkGroups checks that no group would skip the next record.
func (n *loadedNode) checkGroups(l *load) {
	t := n.t
	admin := kadm.NewClient(newClient(t, n.Address))
	defer admin.Close()
	ends, err := admin.ListEndOffsets(t.Context(), "events", "credits")
	harness.Must(t, err)
	for _, group := range []string{"follower", "auditor"} {
		offsets, err := admin.FetchOffsets(t.Context(), group)
		harness.Must(t, err)
		if len(offsets) == 0 {
			t.Errorf("group %s has lost its synced offsets", group)
		}
		offsets.Each(func(o kadm.OffsetResponse) {
			if end, _ := ends.Lookup(o.Topic, o.Partition); o.At > end.Offset {
				t.Errorf("group %s is at offset %d of %s-%d, which ends at %d", group, o.At, o.Topic, o.Partition, end.Offset)
			}
		})
		for partition, want := range l.offsets {
			got, _ := offsets.Lookup("events", int32(partition))
			if n.isDurable() && group == "follower" && got.At < want {
				t.Errorf("group %s is at offset %d of events-%d, but committed %d", group, got.At, partition, want)
			}
		}
	}
}

// checkEvents checks that only a tail is lost, and by default nothing.
func (n *loadedNode) checkEvents(l *load) {
	for partition, before := range n.onDisk {
		got := n.readCommitted("events", int32(partition))
		if len(got) < len(before) || !slices.Equal(got[:len(before)], before) {
			n.t.Fatalf("events-%d has %d records, which do not begin with the %d from before", partition, len(got), len(before))
		}
		maps.Copy(l.acked[partition], l.read[partition])
		for offset, want := range l.acked[partition] {
			switch {
			case offset >= int64(len(got)):
				n.lost++
			case got[offset] != want:
				n.t.Fatalf("events-%d, offset %d: got %.12q, want %.12q", partition, offset, got[offset], want)
			}
		}
		n.onDisk[partition] = got
	}
	if n.isDurable() && n.lost > 0 {
		n.t.Errorf("%d events are lost that were acknowledged or read", n.lost)
	}
}

func (n *loadedNode) checkTransactions(l *load) {
	if n.flush == "os" { // its commits sync nothing
		return
	}
	left, right := n.readCommitted("left", 0), n.readCommitted("right", 0)
	if !slices.Equal(left, right) {
		n.t.Errorf("a transaction is visible in part:\n%q\n%q", left, right)
	}
	for _, value := range l.committed {
		if !slices.Contains(left, value) {
			n.t.Errorf("the acknowledged transaction %s is lost", value)
		}
	}
}
