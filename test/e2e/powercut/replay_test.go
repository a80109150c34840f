//go:build e2e && linux

package powercut

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const (
	smallVolumeBytes = 400 << 20 // XFS needs 300 MiB
	smallWALBytes    = smallVolumeBytes / 32
)

func mountSmallVolume(t *testing.T, kind string) *volume {
	format := harness.Format{Kind: kind}
	if kind == "ext4" {
		format.Mkfs = "-b 4096 -m 0" // as on a large volume, and without blocks that only root can fill
	}
	return &volume{harness.MountImage(t, format, filepath.Join(t.TempDir(), "image"), smallVolumeBytes)}
}

// After the last group of a reused file come the groups of its earlier use.
func TestReusedWALFilesSurvive(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		const size = 30_000
		n := startNode(t, binary, mountSmallVolume(t, kind))
		tp := n.createTopic("reused", 8, nil)
		for range 2 {
			for requests := 0; n.Metrics(t)[walCommits]*size < 3*smallWALBytes; requests += 10 {
				if requests > 500 {
					t.Fatal("the write-ahead log takes too few commits to be reused")
				}
				for range 10 {
					tp.write(size)
				}
			}
			if got := n.bytesOf("wal/*.wal"); got == 0 || got > smallWALBytes {
				t.Fatalf("the write-ahead log has %d bytes, want 1 to %d", got, smallWALBytes)
			}
			tp.writeAndCut()
			n.restartAndCheck(tp)
		}
		n.stopAndVerify()
	})
}

// A disk can keep the size of a file, and lose a block of its unsynced tail.
func TestReplacedTailIsNoLoss(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountVolume(t, kind))
		tp := n.createTopic("torn", 2, nil)
		tp.write(100_000)
		segments := n.files("torn-*/*.log")
		synced := n.bytesOf("torn-0/*.log")
		for range 5 {
			tp.write(3000)
		}
		n.Kill() // long before the first checkpoint
		n.overwrite(segments[0], synced+4096, make([]byte, 4096))
		n.overwrite(segments[1], synced, make([]byte, n.bytesOf("torn-1/*.log")-synced))
		n.cutPower()
		n.restartAndCheck(tp)
		n.stopAndVerify()
	})
}

// The first start after the cut finds no space for the replay. On btrfs, a start needs some, and gets it.
func TestFullDiskLosesNothing(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, binary, mountSmallVolume(t, kind))
		tp := n.createTopic("full", 16, nil)
		for range 10 {
			tp.write(5000)
		}
		n.volume.fill(t, 2<<20)
		for requests := 0; tp.tryWrite(5000) == nil; requests++ {
			if requests > 1000 {
				t.Fatal("the disk does not fill")
			}
		}
		n.Kill()
		n.volume.cutPower(t)
		if slices.Contains(overwritesInPlace, kind) {
			n.changeBootID()
			n.volume.fill(t, 0)
			harness.Must(t, n.Start())
			for _, series := range lossSeries[:2] { // partitions may be offline
				if got := n.Metrics(t)[series]; got != 0 {
					t.Errorf("%s: got %v on the full disk, want 0", series, got)
				}
			}
			n.Kill()
			n.volume.cutPower(t)
		}

		harness.Must(t, os.RemoveAll(filepath.Join(n.volume.Dir, fillerDir)))
		harness.Run(t, harness.Command("sync", "--file-system", n.volume.Dir)) // btrfs frees the space only then
		n.changeBootID()
		n.restartAndCheck(tp)
		tp.writeAndCut()
		n.restartAndCheck(tp)
		n.stopAndVerify()
	})
}

const fillerDir = "filler"

// fill allocates all free space but the given bytes.
func (v *volume) fill(t *testing.T, leave int64) {
	dir := filepath.Join(v.Dir, fillerDir)
	harness.Must(t, os.MkdirAll(dir, 0o700))
	f, err := os.OpenFile(filepath.Join(dir, "blocks"), os.O_WRONLY|os.O_CREATE, 0o600)
	harness.Must(t, err)
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	harness.Must(t, err)
	for step := int64(64 << 20); step >= 4096; {
		err := unix.Fallocate(int(f.Fd()), 0, size, step)
		if errors.Is(err, unix.ENOSPC) {
			step /= 2
			continue
		}
		harness.Must(t, err)
		size += step
	}
	if leave > 0 {
		harness.Must(t, f.Truncate(size-leave))
	}
	harness.Must(t, f.Sync())
}

// Each start gets further before its power fails, until one is ready.
func TestPowerCutsDuringTheReplay(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume})
		wide, rolled := n.createTopic("wide", 100, nil), n.createTopic("rolled", 10, rollsOften)
		for range 5 {
			wide.write(1000)
			rolled.write(1000)
		}
		disk.CutPower()
		n.restorePower(disk)
		replayed := n.files("wal/*.wal")
		if len(replayed) == 0 {
			t.Fatal("the cut has left no write-ahead log")
		}
		cutsInReplay := 0
		for flushes, ready := int64(1), false; !ready; flushes += 1 + flushes/2 {
			ready = n.startAndCutAfter(disk, flushes)
			if _, err := os.Stat(replayed[0]); err == nil && len(n.files("wide-*/*.log")) > 0 {
				cutsInReplay++
			}
		}
		t.Logf("%d cuts fell between the first replayed log and the removal of the write-ahead log", cutsInReplay)
		if cutsInReplay == 0 {
			t.Error("want at least one")
		}
		n.restartAndCheck(wide, rolled)
		n.stopAndVerify()
	})
}

// startAndCutAfter starts the broker, and cuts the power after a number of flushes, or once the broker is ready.
func (n *node) startAndCutAfter(disk *slowdisk.Disk, flushes int64) (ready bool) {
	disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, 10*time.Millisecond)
	last := harness.CountDiskRequests(n.t, disk.Dir).Flushes + flushes
	started := make(chan error, 1)
	go func() { started <- n.Start() }()
	for len(started) == 0 && harness.CountDiskRequests(n.t, disk.Dir).Flushes < last {
		time.Sleep(2 * time.Millisecond)
	}
	ready = len(started) > 0
	disk.CutPower()
	// The broker may read blocks that the disk has discarded, and fail.
	if err := <-started; ready {
		harness.Must(n.t, err)
	}
	n.restorePower(disk)
	return ready
}

// Logs stay unsynced for longer than their files can all stay open.
func TestMorePartitionsThanFileDescriptors(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := newNode(t, binary, mountVolume(t, kind), "")
		n.Launcher = []string{"prlimit", "--nofile=1024"}
		n.Run(t)
		tp := n.createTopic("wide", 2000, nil)
		checkOutput := func() {
			if strings.Contains(n.Output(), "too many open files") {
				t.Fatal("the broker has run out of file descriptors")
			}
		}
		for range 2 {
			tp.writeAndCut()
			checkOutput()
			n.restartAndCheck(tp)
		}
		n.stopAndVerify()
		checkOutput()
	})
}

// One burst opens more logs than the connections leave descriptors for. The connections then stay, and are idle.
func TestBurstLeavesDescriptorsForOtherLogs(t *testing.T) {
	soak.Only(t)
	const partitions, connections, limit = 1000, 699, 30 * time.Second
	disk := slowdisk.Mount(t, "ext4")
	n := newNode(t, harness.Binary(t), &volume{disk.Volume}, "")
	n.Launcher = []string{"prlimit", "--nofile=1024"}
	n.Run(t)
	tp := n.createTopic("wide", partitions, nil)
	producer := n.dial()
	var burst []*harness.Conn
	for range connections {
		conn := n.dial()
		harness.Must(t, conn.RoundTrip(&kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{})) // it has its descriptor
		burst = append(burst, conn)
	}
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, []byte("burst")).Batch()
	n.Pause() // the requests then arrive at once on any machine
	for p, conn := range burst {
		_, err := conn.Write(harness.ProduceFrame(harness.Timeout, batch, tp.name, int32(p)))
		harness.Must(t, err)
	}
	n.Resume()
	for _, conn := range burst {
		if err := conn.AwaitAck(); !errors.Is(err, kerr.KafkaStorageError) { // which a client retries
			harness.Must(t, err)
		}
	}

	start := time.Now()
	for _, p := range tp.partitions {
		frame := harness.ProduceFrame(harness.Timeout, batch, tp.name, p)
		for err := producer.Produce(frame); err != nil; err = producer.Produce(frame) {
			if time.Since(start) > limit {
				t.Fatalf("wide-%d still fails %v after the burst: %v", p, limit, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	t.Logf("all partitions took a record within %v", time.Since(start))
	resp, err := (&http.Client{Timeout: limit}).Get("http://" + n.HTTP + "/readyz")
	harness.Must(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("/readyz: got %s, want 200", resp.Status)
	}
	if got := n.countRecords(tp.name); got < partitions { // as a new client
		t.Errorf("got %d records, want at least %d", got, partitions)
	}
	n.checkReportsNoLoss()
}

// The cut leaves zeros of an append that was never acknowledged. Each start then gets further before it is
// killed, as by a startup probe, until one is ready.
func TestKillsDuringTheRecoveryAreNoLoss(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume})
		torn := n.createTopic("torn", 1, nil)
		n.createTopic("transfers", 1, nil)
		torn.write(100_000) // the write-ahead log has no copy that could replace the zeros
		transfer := newClient(t, n.Address, kgo.TransactionalID("transfer"), kgo.TransactionTimeout(harness.Timeout))
		_, err := beginTransaction(t.Context(), transfer, "open", "transfers")
		harness.Must(t, err)
		n.Kill()
		n.overwrite(n.files("torn-0/*.log")[0], n.bytesOf("torn-0/*.log"), make([]byte, 100_000))
		n.cutPower()

		disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, 10*time.Millisecond)
		isReady := func() bool { return strings.Contains(n.Output(), "kaasd ready") }
		for flushes, ready := int64(1), false; !ready; flushes++ {
			last := harness.CountDiskRequests(t, disk.Dir).Flushes + flushes
			harness.Must(t, n.Launch())
			for n.Running() && !isReady() && harness.CountDiskRequests(t, disk.Dir).Flushes < last {
				time.Sleep(2 * time.Millisecond)
			}
			if !n.Running() {
				t.Fatalf("start %d has failed", flushes)
			}
			n.Kill()
			ready = isReady()
			if strings.Contains(n.Output(), "writes were lost") {
				t.Errorf("start %d reports lost writes:\n%s", flushes, n.Tail())
			}
		}
		disk.Fast()
		n.restartAndCheck(torn)
		harness.Must(t, transfer.EndTransaction(t.Context(), kgo.TryCommit))
		harness.Must(t, n.WaitUntil(func() bool { return slices.Contains(n.readCommitted("transfers", 0), "open") }))
		n.stopAndVerify()
	})
}
