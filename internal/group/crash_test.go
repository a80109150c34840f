package group

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// step is one operation of the workload. Once it returns, it must survive a kill, and
// also a power failure if durable is set.
type step struct {
	do      func(c *Coordinator) error
	durable bool
}

// workload changes offsets and takes snapshots. With FlushAlways every step is durable;
// otherwise only the snapshots are.
func workload(flush storage.Flush) []step {
	ctx, now := context.Background(), time.Now()
	always := flush == storage.FlushAlways
	commit := func(name string, topic byte, partition int32, at int64) step {
		return step{func(c *Coordinator) error {
			return c.Commit(ctx, now, name, &CommitRequest{Generation: -1, Topics: offset(topic, partition, at)})
		}, always}
	}
	snapshot := step{func(c *Coordinator) error { return c.shard.Load().snapshot(ctx) }, true}
	return []step{
		commit("g\xff", 1, 0, 1), commit("g\xff", 1, 1, 2), commit("h", 2, 0, 3),
		{memberCommits, always},
		snapshot,
		commit("g\xff", 1, 0, 4),
		{func(c *Coordinator) error {
			_, err := c.DeleteOffsets(ctx, now, "g\xff", offset(1, 1, 0))
			return err
		}, always},
		snapshot,
		{func(c *Coordinator) error { return c.Delete(ctx, now, "h") }, always},
		commit("g\xff", 1, 2, 5), commit("i", 3, 0, 6), commit("i", 3, 0, 7),
		snapshot, snapshot,
		commit("g\xff", 1, 0, 8),
	}
}

// memberCommits joins a group and commits as its member.
func memberCommits(c *Coordinator) error {
	now := time.Now()
	f := c.Join(now, "m", classicJoin(""))
	v := f.await()
	s := c.Sync(now, "m", &classic.SyncRequest{MemberID: v.MemberID, Generation: v.Generation})
	if err := s.await().Err; err != nil {
		return err
	}
	return c.Commit(context.Background(), now, "m", &CommitRequest{MemberID: v.MemberID, Generation: v.Generation, Topics: offset(4, 0, 9)})
}

// dumpOffsets formats all offsets, one per line.
func dumpOffsets(c *Coordinator) string {
	var b strings.Builder
	for _, g := range c.shard.Load().all() {
		for _, t := range g.offsets.topics() {
			for _, p := range t.Partitions {
				fmt.Fprintf(&b, "%q %s:%d:%d\n", g.name, t.Name, p.Partition, p.Offset)
			}
		}
	}
	return b.String()
}

// progress counts the steps before a crash.
type progress struct {
	durable   int // must survive a power failure
	done      int // acknowledged
	attempted int // started
}

func (p progress) String() string {
	return fmt.Sprintf("%d of %d steps, %d of them durable", p.done, p.attempted, p.durable)
}

// openSmall opens a coordinator with tiny segments, so that snapshots delete files.
func openSmall(fs vfs.FS, flush storage.Flush) (*Coordinator, func(), error) {
	cfg := LogConfig(flush)
	cfg.SegmentBytes = 400
	return openDir(fs, "/data", cfg, testOptions())
}

func runWorkload(fs vfs.FS, flush storage.Flush, after func(string)) (p progress) {
	c, stop, err := openSmall(fs, flush)
	if err != nil {
		return p
	}
	defer stop()
	for _, d := range workload(flush) {
		p.attempted++
		if err := d.do(c); err != nil {
			return p
		}
		p.done++
		if d.durable {
			p.durable = p.done
		}
		after(dumpOffsets(c))
	}
	return p
}

// check reopens the directory and expects the state after step oldest or a later one.
func (p progress) check(t *testing.T, fs vfs.FS, flush storage.Flush, states []string, oldest int) {
	t.Helper()
	c, stop, err := openSmall(fs, flush)
	if err != nil {
		t.Errorf("reopen: %v", err)
		return
	}
	defer stop()
	got, allowed := dumpOffsets(c), states[oldest:p.attempted+1]
	ok := slices.Contains(allowed, got)
	if flush != storage.FlushAlways && oldest == p.durable {
		ok = matchesPerPartition(got, allowed)
	}
	if !ok {
		t.Errorf("after %v got:\n%s\nwant one of:\n%s", p, got, strings.Join(allowed, "\nor:\n"))
	}
	if err := c.Commit(t.Context(), time.Now(), "next", &CommitRequest{Generation: -1, Topics: offset(1, 0, 1)}); err != nil {
		t.Errorf("commit after reopening: %v", err)
	}
}

// matchesPerPartition reports whether each partition has its offset from one of the
// states, because unsynced writes can be lost in any order. A partition that exists in
// all states must exist.
func matchesPerPartition(got string, states []string) bool {
	for line := range strings.Lines(got) {
		if !slices.ContainsFunc(states, func(s string) bool { return strings.Contains(s, line) }) {
			return false
		}
	}
	for line := range strings.Lines(states[0]) {
		key := line[:strings.LastIndex(line, ":")+1]
		if !slices.ContainsFunc(states, func(s string) bool { return !strings.Contains(s, key) }) && !strings.Contains(got, key) {
			return false
		}
	}
	return true
}

// TestCrashAtEveryCall interrupts the workload at every file system call, including
// partial writes, and checks recovery from a kill and from power failures.
func TestCrashAtEveryCall(t *testing.T) {
	soak.NeverRaced(t)
	for name, flush := range map[string]storage.Flush{"always": storage.FlushAlways, "interval": storage.FlushInterval} {
		t.Run(name, func(t *testing.T) {
			states, cuts := []string{""}, uint64(3)
			if !soak.On {
				cuts = 1
			}
			uncut := vfs.NewCrash("/data")
			p := runWorkload(uncut, flush, func(s string) { states = append(states, s) })
			if p.done != len(workload(flush)) {
				t.Fatalf("the workload did not finish: %v", p)
			}
			p.check(t, uncut.AfterKill(), flush, states, p.done)
			for i, call := range uncut.Calls() {
				keeps := []int{0}
				if strings.HasPrefix(call, "write") {
					keeps = []int{0, 30, 1 << 20}
				}
				for _, keep := range keeps {
					t.Run(fmt.Sprintf("call %d %s, %d bytes written", i+1, call, keep), func(t *testing.T) {
						t.Parallel()
						f := vfs.NewCrash("/data")
						f.CutAt(i+1, keep)
						p := runWorkload(f, flush, func(string) {})
						p.check(t, f.AfterKill(), flush, states, p.done)
						for seed := range cuts {
							p.check(t, f.AfterPowerCut(uint64(i)+seed), flush, states, p.durable)
						}
					})
				}
			}
		})
	}
}

// A commit that cannot be appended gets a retriable error and stays invisible.
func TestFullDisk(t *testing.T) {
	f := vfs.NewCrash("/data")
	c, stop, err := openSmall(f, storage.FlushInterval)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	commit := func(at int64) error {
		return c.Commit(t.Context(), time.Now(), "g", &CommitRequest{Generation: -1, Topics: offset(1, 0, at)})
	}
	if err := commit(1); err != nil {
		t.Fatal(err)
	}
	f.Fail(func(call string) error {
		if strings.HasPrefix(call, "write") && strings.Contains(call, ".log") {
			return vfs.ErrFull
		}
		return nil
	})
	if err := commit(2); kafka.CodeOf(err) != kafka.CoordinatorNotAvailable {
		t.Errorf("got %v, want COORDINATOR_NOT_AVAILABLE", err)
	}
	if got := fetchOffset(t, c, "g", 1, 0); got != 1 {
		t.Errorf("got offset %d, want 1", got)
	}
	f.Fail(func(string) error { return nil })
	if err := commit(3); err != nil || fetchOffset(t, c, "g", 1, 0) != 3 {
		t.Errorf("got %v and offset %d, want nil and 3", err, fetchOffset(t, c, "g", 1, 0))
	}
}
