//go:build e2e && linux

package powercut

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	thinBytes      = 400 << 20 // XFS needs 300 MiB
	thinPartitions = 16
)

// thinNode is a node on a thin-provisioned volume: a sparse image in a small tmpfs, the pool.
// While the pool is full, the file system accepts writes, and their sync fails.
type thinNode struct {
	*node
	pool  string
	acked []*kgo.Record // of the topic "thin"
}

// startThinNode must run in a sandbox, which keeps its mounts private.
func startThinNode(t *testing.T, binary, kind, flush string) *thinNode {
	n := &thinNode{pool: t.TempDir()}
	harness.Must(t, unix.Mount("tmpfs", n.pool, "tmpfs", 0, fmt.Sprint("size=", thinBytes)))
	t.Cleanup(func() { harness.Eventually(t, func() error { return unix.Unmount(n.pool, 0) }) })
	v := &volume{harness.MountImage(t, harness.Format{Kind: kind}, filepath.Join(n.pool, "image"), thinBytes)}
	// Only free blocks stay sparse. A failed write of the journal would stop the whole file system.
	harness.Run(t, harness.Command("fallocate", "--length", fmt.Sprint(thinBytes), v.Image))
	harness.Run(t, harness.Command("fstrim", v.Dir))

	n.node = newNode(t, binary, v, flush)
	n.Run(t)
	harness.CreateTopic(t, []string{n.Address}, "thin", thinPartitions, nil)
	return n
}

// produce writes records to the partitions in turn, and notes those that are acknowledged.
func (n *thinNode) produce(ctx context.Context, client *kgo.Client, count int, value string) error {
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Topic: "thin", Partition: int32(i % thinPartitions), Value: fmt.Append(nil, i, value)})
	}
	results := client.ProduceSync(ctx, records...)
	for _, r := range results {
		if r.Err == nil {
			n.acked = append(n.acked, r.Record)
		}
	}
	return results.FirstErr()
}

func (n *thinNode) mustProduce(count int, value string) {
	client := newClient(n.t, n.Address)
	defer client.Close()
	// A context does not end the retries of an idempotent producer.
	timeout := time.AfterFunc(harness.Timeout, client.Close)
	defer timeout.Stop()
	if err := n.produce(n.t.Context(), client, count, value); err != nil {
		n.t.Fatalf("produce: %v\n%s", err, n.Output())
	}
}

// failSync fills the pool until a sync has failed and end has stopped the broker.
func (n *thinNode) failSync(end func()) {
	t := n.t
	harness.Run(t, harness.Command("sync", "--file-system", n.volume.Dir))
	filler := filepath.Join(n.pool, "filler")
	harness.Eventually(t, func() error { // a periodic commit can take some of the free space meanwhile
		var pool unix.Statfs_t
		harness.Must(t, unix.Statfs(n.pool, &pool))
		return harness.Command("fallocate", "--length", fmt.Sprint(pool.Bavail*uint64(pool.Bsize)), filler).Run()
	})

	client := newClient(t, n.Address)
	var producer sync.WaitGroup
	producer.Go(func() { _ = n.produce(t.Context(), client, thinPartitions, strings.Repeat("x", 50_000)) })
	err := n.WaitUntil(func() bool { // the file system chooses between a lack of space and an I/O error
		return strings.Contains(n.Output(), "partition is offline until restart") || strings.Contains(n.Output(), failedFlushLine)
	})
	client.Close()
	producer.Wait()
	harness.Must(t, err)
	end()
	harness.Must(t, os.Remove(filler))
}

// evictSegments does what memory pressure may do at any time.
func (n *thinNode) evictSegments() {
	for _, name := range n.files("thin-*/*.log") {
		f, err := os.Open(name)
		harness.Must(n.t, err)
		harness.Must(n.t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		harness.Must(n.t, f.Close())
	}
}

// restart follows the manual. Once the pages of a failed sync are evicted, ext4 can refuse to read
// their file until a remount. The broker must report that, and leave the file alone.
func (n *thinNode) restart() {
	if errors.Is(unix.Access(n.DataDir, unix.W_OK), unix.EROFS) { // as btrfs is after it has failed to write its metadata
		n.volume.remount(n.t)
	}
	harness.Must(n.t, n.Start())
	isUnreadable := func(name string) bool {
		_, err := os.ReadFile(name)
		return errors.Is(err, unix.EIO)
	}
	if !slices.ContainsFunc(n.files("thin-*/*.log"), isUnreadable) {
		return
	}
	harness.Must(n.t, n.WaitForOutput("input/output error"))
	_ = n.Stop() // its exit status may report the offline partitions
	n.volume.remount(n.t)
	harness.Must(n.t, n.Start())
}

// outliveFailedSync fails a sync, restarts the broker, writes more, and starts it on the remounted volume.
func (n *thinNode) outliveFailedSync(killed, evicted bool) {
	t := n.t
	n.mustProduce(thinPartitions, "first")
	if killed {
		n.failSync(n.Kill)
	} else {
		n.failSync(func() { _ = n.Stop() }) // its exit status reports the failure
	}
	if evicted {
		n.evictSegments()
	}
	if evicted && !n.isDurable() {
		// The records of the failed sync were acknowledged from memory, and are nowhere now.
		n.acked = n.acked[:thinPartitions]
	}
	n.restart()
	n.mustProduce(1000, strings.Repeat("later", 1000))
	if killed {
		n.Kill()
	} else {
		harness.Must(t, n.Stop())
	}
	if killed && !n.isDurable() { // a power cut may take its last records
		n.volume.remount(t)
	} else {
		n.volume.cutPower(t)
	}
	harness.Must(t, n.Start())
}

// checkAcked looks for each acknowledged record at its offset.
func (n *thinNode) checkAcked() {
	var values [thinPartitions][]string
	for p := range values {
		values[p] = n.readCommitted("thin", int32(p))
	}
	lost := 0
	for _, r := range n.acked {
		if got := values[r.Partition]; r.Offset >= int64(len(got)) || got[r.Offset] != string(r.Value) {
			lost++
		}
	}
	if lost > 0 {
		n.t.Errorf("%d of %d acknowledged records are lost", lost, len(n.acked))
	}
}

func TestFailedSyncLosesNothing(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	binary := harness.Binary(t)
	for _, kind := range []string{"ext4", "xfs", "btrfs"} {
		for _, flush := range []string{"", "interval"} {
			if kind == "btrfs" && flush == "interval" { // its remount takes what was acknowledged from memory
				continue
			}
			for _, stop := range []string{"killed", "stopped", "evicted"} {
				t.Run(kind+"/"+cmp.Or(flush, "default")+"/"+stop, func(t *testing.T) {
					n := startThinNode(t, binary, kind, flush)
					n.outliveFailedSync(stop == "killed", stop == "evicted")
					n.checkAcked()
					n.stopAndVerify()
				})
			}
		}
	}
}
