//go:build e2e && linux

package powercut

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
)

const failedFlushLine = "stopping, because a flush of the disk has failed"

// A flush covers the whole disk, but only its caller gets the error. Here that is a commit of another
// log in the write-ahead log. XFS and btrfs may stop after the error, and ext4 goes on. The broker exits.
func TestFailedFlushLosesNothing(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		for _, victim := range []string{"records", "__kaasd_groups"} {
			for _, evicted := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/evicted=%t", victim, evicted), func(t *testing.T) {
					disk := slowdisk.Mount(t, kind)
					disk.EnableCache()
					n := startNode(t, binary, &volume{disk.Volume})
					n.outliveFailedFlush(disk, victim, evicted)
				})
			}
		}
	})
}

// outliveFailedFlush loses a block of the victim's segment, waits for the broker's exit, and reboots.
func (n *node) outliveFailedFlush(disk *slowdisk.Disk, victim string, evicted bool) {
	t := n.t
	const recordBytes = 32_000
	tp, other := n.createTopic("records", 1, nil), n.createTopic("other", 1, nil)
	conn := n.dial()
	var offset int64
	grow := func() {
		for end := n.bytesOf(victim+"-0/*.log") + 2*slowdisk.BlockBytes; n.bytesOf(victim+"-0/*.log") < end; {
			if victim == tp.name {
				tp.write(recordBytes) // until the write buffer is full
				continue
			}
			offset++
			harness.Must(t, commitOffset(conn, "readers", tp.name, offset))
		}
	}
	tp.write(recordBytes)
	other.write(100)
	offset++
	harness.Must(t, commitOffset(conn, "readers", tp.name, offset))

	var segment string
	harness.Eventually(t, func() error {
		grow()
		other.leaveRoomInWAL() // its next sync then needs no journal, whose failure would stop ext4
		segment = n.files(victim + "-0/*.log")[0]
		lastWholeBlock := n.bytesOf(victim+"-0/*.log") - slowdisk.BlockBytes
		if !disk.LoseAtNextFlush(segment, lastWholeBlock) {
			return fmt.Errorf("the end of %s is never in the disk's cache", segment)
		}
		return nil
	})
	if other.tryWrite(100) == nil {
		t.Error("a record is acknowledged although its flush has failed")
	}
	if got := disk.FailedFlushes(); got != 1 {
		t.Fatalf("got %d failed flushes, want 1", got)
	}
	if _, err := os.Stat(segment); evicted && err == nil { // a file system that has stopped has no pages to lose
		disk.DropPages(segment)
	}

	if tp.tryWrite(recordBytes) == nil {
		t.Error("a record is acknowledged after the failed flush")
	}
	n.awaitFailedFlush()
	t.Cleanup(logIfFailed(t, n.Process))
	n.volume.remount(t)
	n.changeBootID()

	harness.Must(t, n.Start())
	tp.check()
	other.check()
	n.checkOffset("readers", tp.name, offset)
	tp.write(recordBytes)
	for _, series := range lossSeries {
		if got := n.Metrics(t)[series]; got != 0 {
			t.Errorf("%s: got %v after the reboot, want 0", series, got)
		}
	}
	n.stopAndVerify()
}

// awaitFailedFlush waits until the broker has exited because of a failed flush.
func (n *node) awaitFailedFlush() {
	err := n.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 || !strings.Contains(n.Output(), failedFlushLine) {
		n.t.Errorf("got %v, want status 1 and the line %q", err, failedFlushLine)
	}
}

// logIfFailed shows the output of an earlier process.
func logIfFailed(t *testing.T, p *harness.Process) func() {
	return func() {
		if t.Failed() {
			t.Logf("an earlier run:\n%s", p.Tail())
		}
	}
}

// A sector that was being written when the power failed can be unreadable.
func TestUnreadableBlockBehindTheWALIsNoLoss(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume})
		tp, wal, end := n.writeGroupsAndCut()
		disk.MakeUnreadable(wal, end)
		n.restartAndCheck(tp)
		tp.writeAndCut()
		n.restartAndCheck(tp)
		n.stopAndVerify()
	})
}

func TestUnreadableGroupOfTheWALIsReported(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume})
		tp, wal, end := n.writeGroupsAndCut()
		const unreadable = 5 // counted from the last group; each has one block and one record
		disk.MakeUnreadable(wal, end-unreadable*slowdisk.BlockBytes)
		harness.Must(t, n.Start())
		tp.want[0] = tp.want[0][:len(tp.want[0])-unreadable]
		tp.unanswered = unreadable // the segment may have them
		tp.check()
		metrics := n.Metrics(t)
		if metrics[lossSeries[0]]+metrics[lossSeries[1]] == 0 || !strings.Contains(n.Output(), "the write-ahead log is damaged") {
			t.Error("want the damage in the metrics and in the log")
		}
		tp.write(100)
		n.stopAndVerify()
	})
}

// writeGroupsAndCut writes at least 200 records, and cuts the power. It returns the results of leaveRoomInWAL.
func (n *node) writeGroupsAndCut() (tp *topic, wal string, end int64) {
	tp = n.createTopic("records", 1, nil)
	for range 200 {
		tp.write(100)
	}
	wal, end = tp.leaveRoomInWAL()
	n.cutPower()
	return tp, wal, end
}

// leaveRoomInWAL writes until the newest file of the write-ahead log has a block behind its last group. It
// returns the file, and the position of that block.
func (tp *topic) leaveRoomInWAL() (wal string, end int64) {
	t := tp.n.t
	harness.Eventually(t, func() error {
		var content, newest []byte
		for _, name := range tp.n.files("wal/*.wal") {
			data, err := os.ReadFile(name)
			harness.Must(t, err)
			const sequenceAt = slowdisk.BlockBytes + 16 // of the first group; a prepared file has zeros there
			if len(data) > sequenceAt && bytes.Compare(data[sequenceAt:][:8], newest) > 0 {
				wal, content, newest = name, data, data[sequenceAt:][:8]
			}
		}
		used := int64(len(bytes.TrimRight(content, "\x00")))
		end = (used + slowdisk.BlockBytes - 1) / slowdisk.BlockBytes * slowdisk.BlockBytes
		if end < int64(len(content)) {
			return nil
		}
		tp.write(100)
		return fmt.Errorf("%s ends with its last group", wal)
	})
	return wal, end
}
