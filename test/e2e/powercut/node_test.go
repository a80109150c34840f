//go:build e2e && linux

package powercut

import (
	"fmt"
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
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const (
	ownSyncs    = `kaasd_storage_syncs_total{flush="own"}`
	walCommits  = `kaasd_storage_syncs_total{flush="shared"}`
	offlineLogs = `kaasd_storage_offline_logs`
)

// lossSeries are what KaasdRecordsLost and KaasdPartitionsOffline compare with 0.
var lossSeries = []string{
	`kaasd_storage_last_loss_timestamp_seconds{cause="damage"}`,
	`kaasd_storage_last_loss_timestamp_seconds{cause="unsynced"}`,
	offlineLogs,
}

// node is a broker on a volume.
type node struct {
	*harness.Broker
	t      *testing.T
	volume *volume
	flush  string // log.flush, or empty for the default
}

// onEachFileSystem runs a subtest on ext4, on XFS and on btrfs.
func onEachFileSystem(t *testing.T, run func(t *testing.T, binary, kind string)) {
	onFileSystems(t, []string{"ext4", "xfs", "btrfs"}, run)
}

func onFileSystems(t *testing.T, kinds []string, run func(t *testing.T, binary, kind string)) {
	soak.Only(t)
	binary := harness.Binary(t)
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) { run(t, binary, kind) })
	}
}

// newNode returns a node that has not started yet.
func newNode(t *testing.T, binary string, v *volume, flush string, flags ...string) *node {
	if flush != "" {
		flags = append(flags, "--log-flush", flush)
	}
	return &node{Broker: harness.NewBroker(binary, filepath.Join(v.Dir, "data"), flags...), t: t, volume: v, flush: flush}
}

// startNode runs a broker with the default log.flush until the test ends.
func startNode(t *testing.T, binary string, v *volume, flags ...string) *node {
	n := newNode(t, binary, v, "", flags...)
	n.Run(t)
	return n
}

// isDurable reports whether each acknowledgement waits for a sync.
func (n *node) isDurable() bool { return n.flush == "" }

// cutPower leaves the broker stopped, as on a machine that has rebooted.
func (n *node) cutPower() {
	n.Kill()
	n.volume.cutPower(n.t)
	n.changeBootID()
}

// restorePower is cutPower for a disk that has been discarding its writes.
func (n *node) restorePower(disk *slowdisk.Disk) {
	n.Kill()
	n.volume.shutDown(n.t)
	n.volume.detach(n.t)
	disk.Fast()
	harness.Must(n.t, n.volume.Mount())
	n.changeBootID()
}

// changeBootID makes the last run look like one of another kernel. It takes no space, and is durable.
func (n *node) changeBootID() {
	name := filepath.Join(n.DataDir, "meta.properties")
	properties, err := os.ReadFile(name)
	harness.Must(n.t, err)
	at := regexp.MustCompile(`(?m)^boot\.id=(.*)`).FindSubmatchIndex(properties)
	if at == nil {
		n.t.Fatalf("%s has no boot ID:\n%s", name, properties)
	}
	if at[2] == at[3] { // after a failed flush, the broker has blanked it to the same effect
		return
	}
	n.overwrite(name, int64(at[2]), []byte("x")) // no hexadecimal digit
}

// overwrite durably replaces a part of a file.
func (n *node) overwrite(name string, position int64, data []byte) {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	harness.Must(n.t, err)
	defer f.Close()
	_, err = f.WriteAt(data, position)
	harness.Must(n.t, err)
	harness.Must(n.t, f.Sync())
}

// files returns the names that match a pattern in the data directory.
func (n *node) files(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(n.DataDir, pattern))
	harness.Must(n.t, err)
	return names
}

// bytesOf returns the total size of files.
func (n *node) bytesOf(pattern string) (sum int64) {
	for _, name := range n.files(pattern) {
		info, err := os.Stat(name)
		harness.Must(n.t, err)
		sum += info.Size()
	}
	return sum
}

// checkReportsNoLoss should follow the reads, which load the logs. Large appends have no copy in the WAL, so
// the topics in bulk may keep a torn one, which was never acknowledged, in a .cut file.
func (n *node) checkReportsNoLoss(bulk ...string) {
	n.t.Helper()
	metrics := n.Metrics(n.t)
	for _, series := range lossSeries {
		if got, ok := metrics[series]; !ok || got != 0 {
			n.t.Errorf("%s: got %v (present: %t), want 0", series, got, ok)
		}
	}
	cut := n.files("*/*.cut")
	for _, topic := range bulk {
		torn := n.files(topic + "-*/*.cut")
		cut = slices.DeleteFunc(cut, func(name string) bool { return slices.Contains(torn, name) })
	}
	if len(cut) > 0 {
		n.t.Errorf("the recovery has left %q", cut)
	}
}

// stopAndVerify checks what a clean stop leaves.
func (n *node) stopAndVerify() {
	n.t.Helper()
	harness.Must(n.t, n.Stop())
	isSpare := func(name string) bool { return filepath.Base(name) == "spare" } // it holds space for the next start
	if left := slices.DeleteFunc(n.files("wal/*"), isSpare); len(left) > 0 {
		n.t.Errorf("the clean stop has left %q", left)
	}
	harness.Run(n.t, harness.Command(n.Binary, "storage", "verify", n.DataDir))
}

// dial returns a connection that stays open until the test ends.
func (n *node) dial() *harness.Conn {
	conn, err := harness.Dial(n.Address, harness.Timeout)
	harness.Must(n.t, err)
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

// commitOffset commits an offset of partition 0 for a group without members. It does not retry.
func commitOffset(conn *harness.Conn, group, topic string, offset int64) error {
	req := kmsg.OffsetCommitRequest{Version: 7, Group: group, Generation: -1}
	req.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	var resp kmsg.OffsetCommitResponse
	if err := conn.RoundTrip(&req, &resp); err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// checkOffset waits for the coordinator, and compares a group's offset of partition 0.
func (n *node) checkOffset(group, topic string, want int64) {
	n.t.Helper()
	admin := kadm.NewClient(newClient(n.t, n.Address))
	defer admin.Close()
	var offsets kadm.OffsetResponses
	harness.Eventually(n.t, func() (err error) {
		offsets, err = admin.FetchOffsets(n.t.Context(), group)
		return err
	})
	if got, _ := offsets.Lookup(topic, 0); got.At != want || got.Err != nil {
		n.t.Errorf("group %s: got offset %d and error %v, want %d", group, got.At, got.Err, want)
	}
}

// readCommitted returns the values below the last stable offset.
func (n *node) readCommitted(topic string, partition int32) (values []string) {
	for _, r := range n.readFrom(topic, partition, 0) {
		values = append(values, string(r.Value))
	}
	return values
}

// readFrom returns the committed records from an offset on.
func (n *node) readFrom(topic string, partition int32, offset int64) []*kgo.Record {
	records, err := n.tryRead(topic, partition, offset)
	harness.Must(n.t, err)
	return records
}

// tryRead is readFrom that returns the partition's error.
func (n *node) tryRead(topic string, partition int32, offset int64) (records []*kgo.Record, err error) {
	conn := n.dial()
	defer conn.Close()
	options := kgo.ProcessFetchPartitionOpts{IsolationLevel: kgo.ReadCommitted(), Topic: topic, Partition: partition, Offset: offset}
	for {
		req := kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, IsolationLevel: 1, SessionEpoch: -1}
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
			{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: options.Offset, PartitionMaxBytes: 1 << 20},
		}}}
		resp := kmsg.FetchResponse{Version: req.Version}
		harness.Must(n.t, conn.Send(&req))
		frame, err := conn.ReceiveFrame()
		harness.Must(n.t, err)
		harness.Must(n.t, resp.ReadFrom(slices.Clone(frame[4:]))) // the records outlive the connection's buffer
		fetched, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return nil, fmt.Errorf("read %s-%d: %w", topic, partition, fetched.Err)
		}
		records = append(records, fetched.Records...)
		if next >= fetched.LastStableOffset {
			return records, nil
		}
		if next == options.Offset {
			n.t.Fatalf("%s-%d returns nothing at offset %d, below %d", topic, partition, next, fetched.LastStableOffset)
		}
		options.Offset = next
	}
}
