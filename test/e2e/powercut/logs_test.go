//go:build e2e && linux

package powercut

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

// rollsOften gives almost every batch a segment of its own.
var rollsOften = map[string]*string{"segment.ms": new("1")}

func TestNewAndRolledLogsSurvive(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountVolume(t, kind))
		wide, rolled := n.createTopic("wide", 100, nil), n.createTopic("rolled", 10, rollsOften)
		for range 2 { // the first write of a log, and the first after a replay
			wide.write(100)
			if got := n.Metrics(t)[walCommits]; got < 100 {
				t.Errorf("%v logs were committed through the write-ahead log, want 100", got)
			}
			n.cutPower()
			n.restartAndCheck(wide, rolled)
		}
		for range 3 {
			for _, size := range []int{100, 100_000, 100} { // a large batch gets the log's own sync
				time.Sleep(5 * time.Millisecond)
				rolled.write(size)
			}
			rolled.writeAndCut()
			n.restartAndCheck(wide, rolled)
		}
		if got := len(n.files("rolled-0/*.log")); got < 9 {
			t.Errorf("rolled-0 has %d segments, want at least 9", got)
		}
		n.stopAndVerify()

		n.restartAndCheck() // after a clean stop, the logs are loaded by their first write
		wide.writeAndCut()
		n.restartAndCheck(wide, rolled)
		n.stopAndVerify()
	})
}

// Options change what a sync commits. The last partition's directory is a link to another volume.
func TestPowerCutsWithFileSystemOptions(t *testing.T) {
	soak.Only(t)
	binary := harness.Binary(t)
	for _, format := range []harness.Format{
		{Kind: "ext4", Mkfs: "-O fast_commit"},
		{Kind: "ext4", Mount: "data=journal"},
		{Kind: "ext4", Mount: "data=writeback,journal_async_commit"},
		{Kind: "ext4", Mount: "nodelalloc,dioread_lock,lazytime"},
		{Kind: "ext4", Mount: "lazytime"},
		{Kind: "ext4", Mkfs: "-O inline_data,bigalloc -I 1024"},
		{Kind: "xfs", Mount: "lazytime,noatime,logbsize=256k"},
		{Kind: "btrfs", Mount: "compress=zstd"},
		{Kind: "btrfs", Mount: "nodatacow"},
	} {
		name := strings.ReplaceAll(format.Kind+" "+format.Mkfs+format.Mount, ",", " ") // data.dir has no commas
		t.Run(name, func(t *testing.T) {
			other := mountVolume(t, format.Kind)
			n := startNode(t, binary, &volume{harness.MountFormat(t, format)})
			wide := n.createTopic("wide", 100, nil)
			harness.Must(t, os.Symlink(other.Dir, filepath.Join(n.DataDir, "wide-99")))
			harness.Run(t, harness.Command("sync", n.DataDir))
			for range 2 {
				wide.writeAndCut()
				other.cutPower(t)
				harness.Must(t, n.Start())
				wide.check()
				wide.checkEpochs()
				if strings.Contains(format.Mount, "nodelalloc") {
					n.removeTornAppends()
				}
				n.checkReportsNoLoss()
			}
		})
	}
}

// removeTornAppends removes the .cut files that reach beyond their recovered segment. Without delayed
// allocation, a new block can reach the disk before the rest of the previous one. If it holds a part of
// the unanswered request, the write-ahead log cannot replace that tail.
func (n *node) removeTornAppends() {
	for _, name := range n.files("*/*.cut") {
		name = strings.TrimPrefix(name, n.DataDir)
		parts := strings.Split(name, ".")
		position, err := strconv.ParseInt(parts[1], 10, 64)
		harness.Must(n.t, err)
		if position+n.bytesOf(name) > n.bytesOf(parts[0]+".log") {
			harness.Must(n.t, os.Remove(filepath.Join(n.DataDir, name)))
		}
	}
}

// The write-ahead log still has the records of the deleted topics.
func TestDeletedTopicsStayDeleted(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountVolume(t, kind))
		for _, synced := range []bool{false, true} { // whether the old logs have files on the disk
			names := []string{fmt.Sprint("gone-", synced), fmt.Sprint("empty-", synced), fmt.Sprint("written-", synced)}
			for _, name := range names {
				old := n.createTopic(name, 8, nil)
				old.write(100)
				if synced {
					old.write(100_000)
				}
				old.write(100)
				n.deleteTopic(name)
			}
			empty, written := n.createTopic(names[1], 8, nil), n.createTopic(names[2], 4, nil)
			written.write(200)
			n.cutPower()
			n.restartAndCheck(empty, written)

			leaders, err := harness.Leaders(n.Address)
			harness.Must(t, err)
			if leaders[names[0]] != nil {
				t.Fatalf("the deleted topic %s is back", names[0])
			}
			again := n.createTopic(names[0], 8, nil)
			again.check()
			again.writeAndCut()
			n.restartAndCheck(again, empty, written)
		}
		n.stopAndVerify()
	})
}

// DeleteRecords removes the segments from which the copies in the write-ahead log continue.
func TestTrimmedLogSurvives(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountVolume(t, kind), "--log-retention-check-interval-ms", "50")
		tp := n.createTopic("trimmed", 1, rollsOften)
		for _, kept := range []int{2, 0} {
			for range 6 {
				time.Sleep(5 * time.Millisecond)
				tp.write(100)
			}
			start := len(tp.want[0]) - kept
			oldest := n.files("trimmed-0/*.log")[0]
			admin := kadm.NewClient(newClient(t, n.Address))
			deleted, err := admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: tp.name, At: int64(start)}}.Offsets())
			harness.Must(t, err)
			harness.Must(t, deleted.Error())
			harness.Must(t, n.WaitUntil(func() bool { _, err := os.Stat(oldest); return err != nil }))
			tp.write(100)
			n.cutPower()
			harness.Must(t, n.Start())

			starts, err := admin.ListStartOffsets(t.Context(), tp.name)
			harness.Must(t, err)
			if got := starts[tp.name][0]; got.Err != nil || got.Offset != int64(start) {
				t.Fatalf("got %+v, want the log to start at %d", got, start)
			}
			var got []string
			for _, r := range n.readFrom(tp.name, 0, int64(start)) {
				got = append(got, string(r.Value))
			}
			if diff := cmp.Diff(tp.want[0][start:], got); diff != "" {
				t.Errorf("records (-want +got):\n%s", diff)
			}
			n.checkReportsNoLoss()
		}
		n.stopAndVerify()
	})
}

// Removals need not persist in their order. btrfs brings back the files of its last periodic commit, but
// not their successors, which only an fsync had made durable.
func TestExpiredSegmentsLeaveNoGap(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume}, "--log-retention-check-interval-ms", "200")
		tp, kept := n.createTopic("expiring", 40, map[string]*string{"segment.ms": new("100")}), n.createTopic("kept", 1, nil)
		writeSegments := func() {
			for range 3 {
				tp.write(100)
				time.Sleep(150 * time.Millisecond)
			}
		}
		writeSegments()
		harness.Run(t, harness.Command("sync", "--file-system", n.volume.Dir))
		writeSegments()
		time.Sleep(300 * time.Millisecond) // one check then removes them all
		old := n.files("expiring-*/*.log")

		admin := kadm.NewClient(newClient(t, n.Address))
		setRetention := func(ms string) {
			altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: &ms}}, tp.name)
			harness.Must(t, err)
			harness.Must(t, altered[0].Err)
		}
		setRetention("300")
		harness.Must(t, n.WaitUntil(func() bool {
			return !slices.ContainsFunc(n.files("expiring-*/*.log"), func(name string) bool { return slices.Contains(old, name) })
		}))
		setRetention("-1") // a check after the cut would hide a gap
		tp.write(100)
		kept.write(100)
		disk.CutPower()
		n.restorePower(disk)

		harness.Must(t, n.Start())
		tp.checkSuffix()
		kept.check()
		n.checkReportsNoLoss()
		n.stopAndVerify()
	})
}

// checkSuffix checks that each partition has all acknowledged records from its start offset on.
func (tp *topic) checkSuffix() {
	t := tp.n.t
	admin := kadm.NewClient(newClient(t, tp.n.Address))
	defer admin.Close()
	starts, err := admin.ListStartOffsets(t.Context(), tp.name)
	harness.Must(t, err)
	harness.Must(t, starts.Error())
	for _, p := range tp.partitions {
		start := starts[tp.name][p].Offset
		var got []string
		var offsets []int64
		for _, r := range tp.n.readFrom(tp.name, p, start) {
			got = append(got, string(r.Value))
			offsets = append(offsets, r.Offset)
		}
		if !slices.Equal(got, tp.want[p][start:]) {
			t.Fatalf("%s-%d: got the offsets %v, want the records from %d to %d", tp.name, p, offsets, start, len(tp.want[p])-1)
		}
	}
}

// Compaction reuses the names of segments whose records the write-ahead log has.
func TestCompactedLogSurvives(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountVolume(t, kind), "--log-cleaner-backoff-ms", "10")
		harness.CreateTopic(t, []string{n.Address}, "table", 1, map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("20"), "min.cleanable.dirty.ratio": new("0.01"),
		})
		acked := map[string]*kgo.Record{} // the newest of each key
		for range cutsPerNode {
			maps.Copy(acked, n.updateKeysAndCut())
			harness.Must(t, n.Start())
			newest := map[string]*kgo.Record{}
			for _, r := range n.readFrom("table", 0, 0) {
				newest[string(r.Key)] = r
			}
			for key, want := range acked {
				got := newest[key] // it may be one that was in progress
				if got == nil || got.Offset < want.Offset || got.Offset == want.Offset && !bytes.Equal(got.Value, want.Value) {
					t.Fatalf("key %s: got %+v, want %+v", key, got, want)
				}
			}
			acked = newest
			n.checkReportsNoLoss()
		}
		n.stopAndVerify()
	})
}

// updateKeysAndCut writes values and tombstones beside the cleaner. It returns the last
// acknowledged record of each key.
func (n *node) updateKeysAndCut() map[string]*kgo.Record {
	t := n.t
	acked := map[string]*kgo.Record{}
	client := newClient(t, n.Address)
	var producer sync.WaitGroup
	producer.Go(func() {
		for i := 0; ; i++ {
			r := &kgo.Record{Topic: "table", Key: fmt.Append(nil, i%20)}
			if i%7 > 0 {
				r.Value = fmt.Append(nil, time.Now().UnixNano())
			}
			if client.ProduceSync(t.Context(), r).FirstErr() != nil {
				return
			}
			acked[string(r.Key)] = r
		}
	})
	err := n.WaitUntil(func() bool {
		metrics := n.Metrics(t)
		return metrics["kaasd_log_cleaner_passes_total"] >= 3 && metrics[walCommits] >= 100
	})
	n.Kill()
	client.Close()
	producer.Wait()
	harness.Must(t, err)
	n.cutPower()
	return acked
}
