//go:build e2e && linux

package powercut

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// nobody is the user and group of a broker that may not use the blocks that ext4 keeps for root.
const nobody = 65534

// startUnprivileged runs a broker as another user, on a small volume with the reserve that ext4 has by default.
func startUnprivileged(t *testing.T, binary, kind string) *node {
	format := harness.Format{Kind: kind}
	if kind == "ext4" {
		format.Mkfs = "-b 4096 -m 5"
	}
	v := &volume{harness.MountImage(t, format, filepath.Join(t.TempDir(), "image"), smallVolumeBytes)}
	own := filepath.Join(t.TempDir(), "kaasd")
	harness.Run(t, harness.Command("install", binary, own))
	for _, dir := range []string{filepath.Dir(own), filepath.Dir(v.Dir), filepath.Dir(filepath.Dir(v.Dir))} {
		harness.Must(t, os.Chmod(dir, 0o755))
	}
	harness.Must(t, os.Chown(v.Dir, nobody, nobody))
	n := newNode(t, own, v, "")
	n.Launcher = []string{"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups", "--pdeathsig=keep"}
	n.Run(t)
	return n
}

// writeRecent gives 8 partitions and a group their latest writes, each of which needs a further block.
func (n *node) writeRecent() *topic {
	tp := n.createTopic("recent", 8, nil)
	conn := n.dial()
	for offset := range int64(3) {
		tp.write(5000)
		harness.Must(n.t, commitOffset(conn, "readers", tp.name, offset+1))
	}
	return tp
}

// freeAndCheck frees the volume. Writes must then resume without a restart, and everything must be durable.
func (n *node) freeAndCheck(tp *topic) {
	t := n.t
	harness.Must(t, os.RemoveAll(filepath.Join(n.volume.Dir, fillerDir)))
	harness.Eventually(t, func() error {
		for _, p := range tp.partitions {
			if _, err := n.tryRead(tp.name, p, 0); err != nil {
				return err
			}
		}
		return nil
	})
	probe := n.createTopic("probe", 1, nil)
	harness.Eventually(t, func() error { return probe.tryWrite(100) }) // until the broker has seen the space
	tp.check()
	tp.writeAndCut()
	n.restartAndCheck(tp)
	n.checkOffset("readers", tp.name, 3)
	n.stopAndVerify()
}

// Root has used its reserve, so the blocks that the broker frees only refill that.
func TestVolumeThatRootHasFilledServesEveryRecord(t *testing.T) {
	onFileSystems(t, overwritesInPlace, func(t *testing.T, binary, kind string) {
		n := startUnprivileged(t, binary, kind)
		tp := n.writeRecent()
		for _, end := range []func(){n.Kill, func() { harness.Must(t, n.Stop()) }, func() { n.Kill() }} {
			end()
			n.volume.fill(t, 0)
			harness.Must(t, n.Start())
			n.volume.fill(t, 0)
			tp.check()
			n.checkOffset("readers", tp.name, 3)
			n.checkReportsNoLoss()
		}
		n.freeAndCheck(tp)
	})
}

// The cut can take the directories of new logs, which then wait for space.
func TestVolumeThatRootHasFilledAfterACutLosesNothing(t *testing.T) {
	onFileSystems(t, overwritesInPlace, func(t *testing.T, binary, kind string) {
		n := startUnprivileged(t, binary, kind)
		tp := n.writeRecent()
		n.cutPower()
		n.volume.fill(t, 0)
		harness.Must(t, n.Start())
		unserved := 0
		for p, want := range tp.want {
			if got, err := n.tryRead(tp.name, int32(p), 0); err != nil {
				unserved++
			} else if len(got) != len(want) {
				t.Errorf("partition %d serves %d records, want %d or an error", p, len(got), len(want))
			}
		}
		if offline := int(n.Metrics(t)[offlineLogs]); offline < unserved {
			t.Errorf("%d partitions are not served, but only %d logs are offline", unserved, offline)
		}
		n.freeAndCheck(tp)
	})
}

func TestStopOnAFullVolumeSucceeds(t *testing.T) {
	onFileSystems(t, overwritesInPlace, func(t *testing.T, binary, kind string) {
		n := startUnprivileged(t, binary, kind)
		tp := n.writeRecent()
		n.volume.fill(t, 0)
		harness.Must(t, n.Stop())
		if !strings.Contains(n.Output(), "the disk is full, so the next start takes longer") {
			t.Errorf("got no warning:\n%s", n.Tail())
		}
		n.cutPower()
		n.restartAndCheck(tp)
		n.freeAndCheck(tp)
	})
}

// ext4 rejects writes to an immutable file even if it is open.
func TestUnwritableSegmentLeavesTheWALToOthers(t *testing.T) {
	onFileSystems(t, []string{"ext4"}, func(t *testing.T, binary, kind string) {
		n := startUnprivileged(t, binary, kind)
		stuck, busy := n.createTopic("stuck", 1, nil), n.createTopic("busy", 8, nil)
		stuck.write(100)
		segment := n.files("stuck-0/*.log")[0]
		harness.Run(t, harness.Command("chattr", "+i", segment))
		stuck.write(100)
		const size = 30_000
		var shared []float64
		for range 4 { // each round fills the WAL once
			before := n.Metrics(t)[walCommits]
			for range smallWALBytes / size / 8 {
				busy.write(size)
			}
			shared = append(shared, n.Metrics(t)[walCommits]-before)
		}
		if slices.Min(shared) == 0 {
			t.Errorf("got %v commits through the WAL, want some in each round", shared)
		}
		if got := n.Metrics(t)[offlineLogs]; got != 1 {
			t.Errorf("got %v offline logs, want 1", got)
		}
		harness.Run(t, harness.Command("chattr", "-i", segment))
		harness.Run(t, harness.Command("sync", segment)) // or the cut would bring the flag back
		n.cutPower()
		n.restartAndCheck(stuck, busy)
		n.stopAndVerify()
	})
}
