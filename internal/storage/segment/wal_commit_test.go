package segment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

var errInjected = errors.New("injected I/O error")

// openSynced opens partitions of orders, each with one synced batch.
func openSynced(t *testing.T, s *Store, partitions int32, c storage.Config) []*Log {
	t.Helper()
	logs := openTopicOf(t, s, limitedLedger(), "orders", partitions, c)
	for _, l := range logs {
		appendBatch(t, l, batch(1, 0, "first"))
		must(t, l.Sync(t.Context()))
	}
	s.work.Wait()
	s.syncAll()
	return logs
}

func appendToAll(t *testing.T, logs []*Log, value string) {
	t.Helper()
	for _, l := range logs {
		appendBatch(t, l, batch(1, 0, value))
	}
}

// syncCalls runs f and returns its syncs, sorted. It shortens the name of a first segment, or of a
// file of the WAL, to its directory.
func syncCalls(c *vfs.Crash, f func()) (calls []string) {
	before := len(c.Calls())
	f()
	for _, call := range c.Calls()[before:] {
		if strings.HasPrefix(call, "sync") {
			if strings.HasSuffix(call, ".wal") {
				call = "sync wal"
			}
			calls = append(calls, strings.TrimSuffix(call, "/"+baseName(0)+logSuffix))
		}
	}
	slices.Sort(calls)
	return calls
}

func failCalls(c *vfs.Crash, prefix string, err error) {
	c.Fail(func(call string) error {
		if strings.HasPrefix(call, prefix) {
			return err
		}
		return nil
	})
}

// endsAfterPowerCut returns the end offsets of the first partitions of orders.
func endsAfterPowerCut(t *testing.T, c *vfs.Crash, partitions int32) (ends []int64) {
	t.Helper()
	s := openStore(t, testOptions(c.AfterPowerCut(0), "/data"))
	defer kill(s)
	for _, l := range openTopicOf(t, s, limitedLedger(), "orders", partitions, defaultConfig()) {
		ends = append(ends, l.Offsets().End)
	}
	return ends
}

func alwaysConfig() storage.Config {
	c := defaultConfig()
	c.Flush = storage.FlushAlways
	return c
}

// commitAll appends to each log, and then waits for each, as a Produce request does.
func commitAll(t *testing.T, logs []*Log, value string) {
	t.Helper()
	appendToAll(t, logs, value)
	for _, l := range logs {
		must(t, l.Wait(t.Context(), l.end.Load()))
	}
}

// hookFS calls its hook before each read, write and sync of a file. Unlike a hook of vfs.Crash, it may wait.
type hookFS struct {
	vfs.FS
	hook atomic.Pointer[func(op, name string)]
}

func (h *hookFS) set(hook func(op, name string)) { h.hook.Store(&hook) }

func (h *hookFS) OpenWrite(name string) (vfs.File, error) {
	f, err := h.FS.OpenWrite(name)
	return hookFile{f, h, name}, err
}

type hookFile struct {
	vfs.File
	fs   *hookFS
	name string
}

func (f hookFile) call(op string) {
	if hook := f.fs.hook.Load(); hook != nil {
		(*hook)(op, f.name)
	}
}

func (f hookFile) WriteAt(p []byte, pos int64) (int, error) {
	f.call("write")
	return f.File.WriteAt(p, pos)
}

func (f hookFile) ReadAt(p []byte, pos int64) (int, error) {
	f.call("read")
	return f.File.ReadAt(p, pos)
}

func (f hookFile) Sync() error {
	f.call("sync")
	return f.File.Sync()
}

func slowSyncs(each time.Duration) func(op, name string) {
	return func(op, _ string) {
		if op == "sync" {
			time.Sleep(each)
		}
	}
}

func TestOnlySmallAppendsUseTheWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, testOptions(c, "/data"))
		logs := openSynced(t, s, 5, defaultConfig())
		internal, err := s.Open(groupLog, otherID, defaultConfig())
		must(t, err)
		unsynced, strict := defaultConfig(), defaultConfig()
		unsynced.Flush, strict.Strict = storage.FlushOS, true
		logs[3].Configure(unsynced)
		logs[4].Configure(strict)
		appendToAll(t, append(logs, internal.(*Log)), "second")
		appendBatch(t, logs[2], batch(1, 0, strings.Repeat("x", maxCopyBytes)))
		if diff := cmp.Diff([]string{"sync orders-2", "sync orders-4", "sync wal"}, syncCalls(c, s.commitDirty)); diff != "" {
			t.Error(diff)
		}
		if diff := cmp.Diff([]int64{2, 2, 3, 1, 2}, endsAfterPowerCut(t, c, 5)); diff != "" {
			t.Error(diff)
		}
		stop(t, s)
	})
}

func TestRequestToNewAndRolledLogsTakesOneFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, testOptions(c, "/data"))
		rolling := alwaysConfig()
		rolling.SegmentBytes = 100
		logs := openTopicOf(t, s, limitedLedger(), "orders", 200, rolling)
		commitAll(t, logs[:1], "creates the WAL")
		must(t, s.spare.hold(spareStep)) // each step takes a sync
		for _, value := range []string{"new", "rolled"} {
			if got := syncCalls(c, func() { commitAll(t, logs, value) }); !slices.Equal(got, []string{"sync wal"}) {
				t.Errorf("%s: got %q, want one sync of the WAL", value, got)
			}
		}
		if ends := endsAfterPowerCut(t, c, 200); slices.Min(ends) != 2 {
			t.Errorf("acknowledged batches are lost: %v", ends)
		}
		stop(t, s)
	})
}

func TestBatchIsVisibleOnlyOnceItIsDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &hookFS{FS: vfs.Memory()}
		s := openStore(t, testOptions(fsys, "/data"))
		l := openSynced(t, s, 1, alwaysConfig())[0]
		fsys.set(slowSyncs(time.Second))
		appendBatch(t, l, batch(1, 0, "no one waits for this"))
		time.Sleep(time.Second)
		if got, age := values(t, l, 0), s.backlog.Age(); len(got) != 1 || age != time.Second {
			t.Errorf("during the sync: got %q and an unsynced record of age %v, want one record and 1s", got, age)
		}
		time.Sleep(2 * commitDelay)
		if got, age := values(t, l, 0), s.backlog.Age(); len(got) != 2 || age != 0 {
			t.Errorf("after the sync: got %q and an unsynced record of age %v, want two records and none", got, age)
		}
		stop(t, s)
	})
}

func TestUnawaitedCommitSharesTheNextFlushOfASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flush = 10 * time.Millisecond
		fsys := &hookFS{FS: vfs.Memory()}
		s := openStore(t, testOptions(fsys, "/data"))
		defer stop(t, s)
		logs := openSynced(t, s, 1, alwaysConfig())
		fsys.set(slowSyncs(flush))
		commitAll(t, logs, "the disk is slow")
		synctest.Wait()
		appendBatch(t, logs[0], batch(1, 0, "a marker"))
		time.Sleep(3 * commitDelay)
		start := time.Now()
		commitAll(t, logs, "the next transaction")
		if took := time.Since(start); took != flush {
			t.Errorf("the commit took %v, want one flush of %v", took, flush)
		}
	})
}

// The running commit does not cover a batch that was appended under another flush mode.
func TestFlusherLeavesNoBatchToAnEndingCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		fsys := &hookFS{FS: c}
		s := openStore(t, testOptions(fsys, "/data"))
		l := openSynced(t, s, 1, alwaysConfig())[0]
		fsys.set(slowSyncs(time.Second))
		appendBatch(t, l, batch(1, 0, "second"))
		time.Sleep(2 * commitDelay)
		l.Configure(defaultConfig())
		appendBatch(t, l, batch(1, 0, "third"))
		l.Configure(alwaysConfig())
		s.commitDirty()
		s.work.Wait()
		if got := endsAfterPowerCut(t, c, 1); got[0] != 3 {
			t.Errorf("got the end offset %d, want 3", got)
		}
	})
}

func TestLightTenantIsInTheNextGroup(t *testing.T) {
	const flush = 10 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		fsys := &hookFS{FS: vfs.Memory()}
		s := openStore(t, testOptions(fsys, "/data"))
		logs := openSynced(t, s, 402, alwaysConfig())
		internal, err := s.Open(groupLog, otherID, alwaysConfig())
		must(t, err)
		fsys.set(slowSyncs(flush))
		write := func(l storage.Log, user string, size int) int64 {
			a, err := l.AppendWith(batch(1, 0, strings.Repeat("x", size)), noon, storage.AppendOptions{Writer: turns.Tenant{User: user}})
			must(t, err)
			return a.NextOffset
		}
		for i, l := range logs[2:] {
			write(l, fmt.Sprint("busy", i%6), 15_000)
		}
		for name, l := range map[string]storage.Log{"a quiet tenant": logs[0], "an internal log": internal} {
			time.Sleep(flush * 3 / 2)
			start := time.Now()
			must(t, l.Wait(t.Context(), write(l, map[bool]string{true: "busy0", false: "quiet"}[l == internal], 100)))
			if took, busy := time.Since(start), logs[401].hw.Load() == 1; took > 2*flush || !busy {
				t.Errorf("%s waited %v, want at most two flushes while the others still wait (%t)", name, took, busy)
			}
		}
		s.work.Wait()
	})
}

// One batch of the first log is in a group when a later write blocks, and one is queued. As on XFS, reads of that
// file then block too. The test uses real time, because a goroutine that waits for a mutex stops the virtual clock.
func TestBlockedWriteDelaysNoOtherLog(t *testing.T) {
	fsys := &hookFS{FS: vfs.Memory()}
	s := openStore(t, testOptions(fsys, "/data"))
	logs := openSynced(t, s, 2, alwaysConfig())
	inFlush, blocked, resume := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var writes atomic.Int64
	enterFlush := sync.OnceFunc(func() { close(inFlush) })
	fsys.set(func(op, name string) {
		switch {
		case op == "sync" && strings.HasSuffix(name, ".wal"):
			enterFlush()
			<-blocked
		case !strings.Contains(name, "orders-0"):
		case op == "write" && writes.Add(1) == 3:
			close(blocked)
			<-resume
		case op == "read" && writes.Load() == 3:
			<-resume
		}
	})
	appendBatch(t, logs[0], batch(1, 0, "in the first group"))
	<-inFlush
	appendBatch(t, logs[0], batch(1, 0, "queued"))
	var wg sync.WaitGroup
	wg.Go(func() { commitAll(t, logs[:1], "blocked") })
	<-blocked
	commitAll(t, logs[1:], "not delayed")
	commitAll(t, logs[1:], "neither is this")
	if l, ok := s.Lookup(orders, ordersID); !ok || l.Size() == 0 || len(s.Unstable()) != 0 || len(s.Partitions()) != 2 {
		t.Error("the store's lookups are wrong")
	}
	close(resume)
	wg.Wait()
	stop(t, s)
}

func TestFailedWALAcknowledgesOnlyWhatTheLogsSync(t *testing.T) {
	// Any other error of a sync is a failed flush.
	for call, causes := range map[string][]error{"write wal/": {errInjected, vfs.ErrFull}, "sync wal/": {syscall.ENOSPC, vfs.ErrFull}} {
		for _, cause := range causes {
			synctest.Test(t, func(t *testing.T) {
				c := vfs.NewCrash("/data")
				s := openStore(t, alwaysOptions(c))
				logs := openSynced(t, s, 3, alwaysConfig())
				commitAll(t, logs, "second")
				c.Fail(func(got string) error {
					if strings.HasPrefix(got, call) {
						return cause
					}
					return map[bool]error{true: syscall.ENOSPC}[strings.HasPrefix(got, "sync orders-1/")]
				})
				appendToAll(t, logs, "third")
				for i, l := range logs {
					if err := l.Wait(t.Context(), 3); errors.Is(err, syscall.ENOSPC) != (i == 1) {
						t.Errorf("%s fails: %v got %v", call, l.tp, err)
					}
				}
				s.work.Wait()
				c.Fail(nil)
				if diff := cmp.Diff([]int64{3, 2, 3}, endsAfterPowerCut(t, c, 3)); diff != "" {
					t.Errorf("%s fails: %s", call, diff)
				}
				before := testutil.ToFloat64(s.metrics.syncedTogether)
				for range 3 {
					commitAll(t, logs[:1], "later")
					s.releaseWAL() // it must keep the copy of the offline log
				}
				if got := testutil.ToFloat64(s.metrics.syncedTogether) - before; got != 3 {
					t.Errorf("%s fails: %v later commits have used the WAL, want 3", call, got)
				}
				terminate(s)
				if diff := cmp.Diff([]int64{6, 2, 3}, endsAfterPowerCut(t, c, 3)); diff != "" {
					t.Errorf("%s fails, and after later commits: %s", call, diff)
				}
			})
		}
	}
}

func walBytes(t *testing.T, fsys vfs.FS) (total int64) {
	t.Helper()
	names, err := fsys.ReadDir(walDir("/data"))
	must(t, err)
	for _, name := range names {
		size, err := fsys.Stat(walDir("/data") + "/" + name)
		must(t, err)
		total += size
	}
	return total
}

func TestWALStaysWithinItsSize(t *testing.T) {
	const size = 2 << 20
	for name, limit := range map[string]func(*Options){
		"its own":   func(o *Options) { o.WALBytes = size },
		"container": func(o *Options) { o.MaxUnwrittenBytes = size },
		"volume":    func(o *Options) { o.FS = vfs.BoundedMemory(size * walVolumePart) },
	} {
		synctest.Test(t, func(t *testing.T) {
			o := testOptions(vfs.Memory(), "/data")
			limit(&o)
			s := openStore(t, o)
			if got := walBytes(t, o.FS); got != 0 {
				t.Errorf("%s: an idle store has a WAL of %d bytes", name, got)
			}
			logs := openTopicOf(t, s, limitedLedger(), "orders", 10, alwaysConfig())
			for range 100 {
				commitAll(t, logs, strings.Repeat("x", 10_000))
				synctest.Wait()
			}
			if got, copied := walBytes(t, o.FS), testutil.ToFloat64(s.metrics.syncedTogether); got > size || copied != 1000 {
				t.Errorf("%s: got %d bytes for %v commits, want at most %d for 1000", name, got, copied, size)
			}
			stop(t, s)
			if got := walBytes(t, o.FS); got != 0 {
				t.Errorf("%s: a clean stop has left %d bytes", name, got)
			}
		})
	}
}

func TestCommitsGoOnWithoutAWAL(t *testing.T) {
	for _, call := range []string{"mkdir wal", "create wal/", "syncdir wal"} {
		c := vfs.NewCrash("/data")
		failCalls(c, call, vfs.ErrFull)
		s := openStore(t, alwaysOptions(c))
		commitAll(t, openTopicOf(t, s, limitedLedger(), "orders", 2, alwaysConfig()), "first")
		killIdle(s)
		s = openStore(t, alwaysOptions(c.AfterPowerCut(0)))
		if got := values(t, openLog(t, s, alwaysConfig()), 0); len(got) != 1 || s.MayHaveLostWrites() {
			t.Errorf("%s fails: got %q and lost writes = %t, want one record and false", call, got, s.MayHaveLostWrites())
		}
	}
}

func TestPeriodicCheckpointReleasesTheWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, alwaysOptions(c))
		var wg sync.WaitGroup
		defer wg.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		wg.Go(func() { must(t, s.Run(ctx)) })
		l := openLog(t, s, alwaysConfig())
		commitAll(t, []*Log{l}, "first")
		s.requestCheckpoint()
		for _, want := range []int64{0, 1} {
			time.Sleep(s.o.CheckpointInterval * 2 / 3)
			if got := l.checkpointedTo.Load(); got != want {
				t.Errorf("got the recovery point %d, want %d", got, want)
			}
		}
	})
}

// An unsynced file must stay open, so a lack of descriptors takes the logs' own syncs.
func TestLogsInTheWALStayWithinTheDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testOptions(vfs.Memory(), "/data")
		o.MaxOpenSegments, o.OpenSegmentsHardLimit = 12, 32
		s := openStore(t, o)
		for i := range 100 {
			l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: int32(i)}, ordersID, alwaysConfig())
			must(t, err)
			commitAll(t, []*Log{l.(*Log)}, "first")
			if i < 10 {
				s.commitDirty()
			}
			if got := s.files.n.Load(); got > 32 {
				t.Fatalf("%d files are open, want at most 32", got)
			}
		}
		s.commitDirty()
		if got := s.files.n.Load(); got > 12 {
			t.Errorf("after a flush interval, %d files are open, want at most 12", got)
		}
		stop(t, s)
	})
}

// The syncs overlap without a limit here, as those of a disk do while they share its flushes.
func TestManyNewLogsStopAndRecoverInFewFlushes(t *testing.T) {
	const flush = 30 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		fsys := &hookFS{FS: c}
		o := alwaysOptions(fsys)
		o.MaxOpenSegments, o.OpenSegmentsHardLimit = 4096, 0
		s := openStore(t, o)
		commitAll(t, openTopicOf(t, s, limitedLedger(), "orders", 1000, alwaysConfig()), "first")
		cut := &hookFS{FS: c.AfterPowerCut(0)}
		fsys.set(slowSyncs(flush))
		cut.set(slowSyncs(flush))
		o.FS = cut
		for name, step := range map[string]func(){"stop": func() { stop(t, s) }, "recovery": func() { killIdle(openStore(t, o)) }} {
			start := time.Now()
			step()
			if got := time.Since(start) / flush; got > 20 {
				t.Errorf("the %s took %d flushes in a row, want at most 20", name, got)
			}
		}
	})
}

func TestLargeCommitDoesNotWaitForEarlierCopies(t *testing.T) {
	onSlowDisk(t, 60e6, 0, func(d *slowStore) {
		logs := d.topic("orders", 1, storage.FlushAlways)
		for range 500 {
			commitAll(d.t, logs, strings.Repeat("x", 16_000))
		}
		start := time.Now()
		commitAll(d.t, logs, strings.Repeat("x", maxCopyBytes))
		d.atMost("its commit", time.Since(start), 25*time.Millisecond) // 8 MB take 133 ms
	})
}

func TestBusyWALIsPreparedInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		o := alwaysOptions(c)
		o.WALBytes = 64 << 20
		s := openStore(t, o)
		defer stop(t, s)
		logs := openSynced(t, s, 1, alwaysConfig())
		for commits, want := range []int{1, 2} {
			for range 10 + 300*commits {
				commitAll(t, logs, "x")
			}
			synctest.Wait()
			names, err := c.ReadDir(walDir("/data"))
			must(t, err)
			if got := strings.Count(strings.Join(names, " "), ".wal"); got < want || commits == 0 && got > want {
				t.Errorf("got the files %q, want %d of the WAL", names, want)
			}
		}
	})
}

func TestGroupsAreSmallerOnASlowDisk(t *testing.T) {
	for syncTime, want := range map[time.Duration]int{time.Millisecond: maxGroupBytes, 20 * time.Millisecond: minGroupBytes} {
		synctest.Test(t, func(t *testing.T) {
			disk := &hookFS{FS: vfs.Memory()}
			s := openStore(t, alwaysOptions(disk))
			defer stop(t, s)
			logs := openSynced(t, s, 100, alwaysConfig())
			commitAll(t, logs, strings.Repeat("x", 30_000)) // the spare files grow
			disk.set(slowSyncs(syncTime))
			commitAll(t, logs, strings.Repeat("x", 30_000))
			synctest.Wait()
			if got := max(s.groups.fullAt, minGroupBytes); got != want {
				t.Errorf("with syncs of %v: a group is full at %d bytes, want %d", syncTime, got, want)
			}
		})
	}
}
