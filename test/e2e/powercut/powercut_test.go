//go:build e2e && linux

package powercut

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const cutsPerNode = 4

// node is a broker on a volume, with what earlier cuts have left of its topics.
type node struct {
	*harness.Broker
	t       *testing.T
	volume  *volume
	flush   string
	reboots bool

	idempotent *kgo.Client // runs through all cuts, and fails on a sequence error
	onDisk     [eventPartitions][]string
	lost       int // acknowledged events
}

func TestPowerCuts(t *testing.T) {
	soak.Only(t)
	binary := harness.Binary(t)
	for _, kind := range []string{"ext4", "xfs"} {
		for _, flush := range []string{"always", "interval", "os"} {
			for boot, reboots := range map[string]bool{"new boot ID": true, "same boot ID": false} {
				t.Run(kind+"/"+flush+"/"+boot, func(t *testing.T) {
					n := &node{t: t, volume: mountVolume(t, kind), flush: flush, reboots: reboots}
					n.run(binary)
				})
			}
		}
	}
}

func (n *node) run(binary string) {
	t := n.t
	n.Broker = harness.NewBroker(binary, filepath.Join(n.volume.Dir, "data"), "--log-flush", n.flush, "--log-flush-interval-ms", "400")
	harness.Must(t, n.Start())
	n.killAtEnd()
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
	t.Logf("%d cuts lost %d acknowledged events", cutsPerNode, n.lost)
	if n.flush == "os" && n.lost == 0 {
		t.Error("the cuts lost nothing that was unsynced, so they test nothing")
	}
	harness.Must(t, n.Stop())
	harness.Run(t, harness.Command(binary, "storage", "verify", n.DataDir))
}

func (n *node) killAtEnd() {
	t := n.t
	t.Cleanup(func() {
		n.Kill()
		for _, crash := range n.Crashes() {
			t.Errorf("the broker crashed:\n%s", crash)
		}
		if t.Failed() {
			t.Log(n.Tail())
		}
	})
}

func (n *node) cutUnderLoad(round int) {
	t := n.t
	l := startLoad(t, n.Address, round)
	batches := 50 + rand.Int64N(400)
	harness.Must(t, n.WaitUntil(func() bool { return l.batches.Load() >= batches && l.transactions.Load() > 0 }))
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
}

func (n *node) writeIdempotently() {
	n.t.Helper()
	harness.Must(n.t, n.idempotent.ProduceSync(n.t.Context(), &kgo.Record{Topic: "credits"}).FirstErr())
}

// beginTransfer leaves a transaction whose debit is synced. Its credit need not be, but a
// group's offset after that credit is. The broker can then notice the loss without a reboot.
func (n *node) beginTransfer(value string) *kgo.Client {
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

func (n *node) endTransfer(client *kgo.Client, value string) {
	defer client.Close()
	err := client.EndTransaction(n.t.Context(), kgo.TryCommit)
	if err != nil && n.flush == "always" {
		n.t.Errorf("%s did not continue: %v", value, err)
	}
	for _, topic := range []string{"debits", "credits"} {
		if visible := slices.Contains(n.readCommitted(topic, 0), value); visible != (err == nil) {
			n.t.Errorf("%s: its commit returned %v, but visible in %s is %t", value, err, topic, visible)
		}
	}
}

// changeBootID makes the last run look like one of another kernel.
func (n *node) changeBootID() {
	name := filepath.Join(n.DataDir, "meta.properties")
	properties, err := os.ReadFile(name)
	harness.Must(n.t, err)
	bootID := regexp.MustCompile(`(?m)^boot\.id=.+$`)
	if !bootID.Match(properties) {
		n.t.Fatalf("%s has no boot ID:\n%s", name, properties)
	}
	harness.Must(n.t, os.WriteFile(name, bootID.ReplaceAll(properties, []byte("boot.id=earlier")), 0o600))
}

// checkGroups checks that no group would skip the next record.
func (n *node) checkGroups(l *load) {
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
			if n.flush == "always" && o.Topic == "events" && o.At < l.offsets[o.Partition] {
				t.Errorf("group %s is at offset %d of events-%d, but committed %d", group, o.At, o.Partition, l.offsets[o.Partition])
			}
		})
	}
}

// checkEvents checks that only a tail is lost, and under log.flush=always nothing.
func (n *node) checkEvents(l *load) {
	for partition, before := range n.onDisk {
		got := n.readCommitted("events", int32(partition))
		if len(got) < len(before) || !slices.Equal(got[:len(before)], before) {
			n.t.Fatalf("events-%d has %d records, which do not begin with the %d from before", partition, len(got), len(before))
		}
		for offset, want := range l.events[partition] {
			switch {
			case offset >= int64(len(got)):
				n.lost++
			case got[offset] != want:
				n.t.Fatalf("events-%d, offset %d: got %.12q, want %.12q", partition, offset, got[offset], want)
			}
		}
		n.onDisk[partition] = got
	}
	if n.flush == "always" && n.lost > 0 {
		n.t.Errorf("%d acknowledged events are lost", n.lost)
	}
}

func (n *node) checkTransactions(l *load) {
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

// readCommitted returns the values below the last stable offset.
func (n *node) readCommitted(topic string, partition int32) (values []string) {
	conn, err := harness.Dial(n.Address, harness.Timeout)
	harness.Must(n.t, err)
	defer conn.Close()
	options := kgo.ProcessFetchPartitionOpts{IsolationLevel: kgo.ReadCommitted(), Topic: topic, Partition: partition}
	for {
		req := kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, IsolationLevel: 1, SessionEpoch: -1}
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
			{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: options.Offset, PartitionMaxBytes: 1 << 20},
		}}}
		var resp kmsg.FetchResponse
		harness.Must(n.t, conn.RoundTrip(&req, &resp))
		fetched, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		harness.Must(n.t, fetched.Err)
		for _, r := range fetched.Records {
			values = append(values, string(r.Value))
		}
		if next >= fetched.LastStableOffset {
			return values
		}
		if next == options.Offset {
			n.t.Fatalf("%s-%d returns nothing at offset %d, below %d", topic, partition, next, fetched.LastStableOffset)
		}
		options.Offset = next
	}
}
