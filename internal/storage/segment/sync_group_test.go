package segment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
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
	s.flush()
	return logs
}

func appendToAll(t *testing.T, logs []*Log, value string) {
	t.Helper()
	for _, l := range logs {
		appendBatch(t, l, batch(1, 0, value))
	}
}

// syncCalls runs f and returns its calls that write to the disk, sorted. It shortens a
// segment's name to its directory.
func syncCalls(c *vfs.Crash, f func()) (calls []string) {
	before := len(c.Calls())
	f()
	for _, call := range c.Calls()[before:] {
		if strings.HasPrefix(call, "sync") || strings.HasPrefix(call, "writeback") || call == "commit" {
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

func TestOnlySmallAppendsShareAFlush(t *testing.T) {
	c := vfs.NewCrash("/data").WithJournal("orders-2")
	s := openStore(t, testOptions(c, "/data"))
	logs := openSynced(t, s, 6, defaultConfig())
	internal, err := s.Open(kafka.TopicPartition{Topic: "__kaasd_groups"}, otherID, defaultConfig())
	must(t, err)
	appendBatch(t, internal, batch(1, 0, "first"))
	s.flush()

	unsynced, rolling := defaultConfig(), defaultConfig()
	unsynced.Flush, rolling.SegmentBytes = storage.FlushOS, 100
	logs[4].Configure(unsynced)
	logs[5].Configure(rolling)
	appendToAll(t, append(logs, internal.(*Log)), "second")
	appendBatch(t, logs[3], batch(1, 0, strings.Repeat("x", maxSharedBytes)))
	got := slices.DeleteFunc(syncCalls(c, s.flush), func(call string) bool { return strings.Contains(call, "/") })
	want := []string{
		"commit", "sync __kaasd_groups-0", "sync orders-2", "sync orders-3", "sync orders-5", "syncdir orders-5",
		"writeback orders-0", "writeback orders-1",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]int64{2, 2, 2, 3, 1, 2}, endsAfterPowerCut(t, c, 6)); diff != "" {
		t.Error(diff)
	}
	stop(t, s)
}

// A closed file may have been moved to another file system.
func TestSharedFlushCanBeTurnedOff(t *testing.T) {
	for shared, message := range map[bool]string{true: "partitions share flushes", false: "each partition gets its own"} {
		c := vfs.NewCrash("/data").WithJournal()
		o := testOptions(c, "/data")
		o.SharedFlush = shared
		core, logged := observer.New(zap.InfoLevel)
		s, err := Open(o, zap.New(core), nil)
		must(t, err)
		appendToAll(t, openSynced(t, s, 2*maxFlushPhases, defaultConfig()), "x")
		s.flush()
		stop(t, s)
		if got := slices.Contains(c.Calls(), "commit"); got != shared || logged.FilterMessageSnippet(message).Len() != 1 {
			t.Errorf("got a shared flush = %t and the log %v, want %t and %q", got, logged.All(), shared, message)
		}
	}
}

func TestReopenedFileIsCheckedAgain(t *testing.T) {
	elsewhere := []string{"none"}
	c := vfs.NewCrash("/data").WithJournal(elsewhere...)
	s := openStore(t, testOptions(c, "/data"))
	logs := openSynced(t, s, 2, defaultConfig())
	appendToAll(t, logs, "second")
	s.flush()
	s.files.evict(logs[1].segments()[0])
	elsewhere[0] = "orders-1"
	appendToAll(t, logs, "third")
	s.flush()
	if diff := cmp.Diff([]int64{3, 3}, endsAfterPowerCut(t, c, 2)); diff != "" {
		t.Error(diff)
	}
	stop(t, s)
}

// The running commit does not cover a batch that was appended under another flush mode.
func TestFlusherLeavesNoBatchToAnEndingCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, testOptions(newSlowJournalFS(c), "/data"))
		l := openSynced(t, s, 1, alwaysConfig())[0]
		appendBatch(t, l, batch(1, 0, "second"))
		synctest.Wait()
		l.Configure(defaultConfig())
		appendBatch(t, l, batch(1, 0, "third"))
		l.Configure(alwaysConfig())
		s.flush()
		s.work.Wait()
		if got := l.currentEntry().recoveryPoint; got != 3 {
			t.Errorf("got the recovery point %d, want 3", got)
		}
	})
}

func TestNewLogsSyncTheirDirectories(t *testing.T) {
	c := vfs.NewCrash("/data").WithJournal()
	s := openStore(t, testOptions(c, "/data"))
	appendToAll(t, openTopicOf(t, s, limitedLedger(), "orders", 2, defaultConfig()), "first")
	s.flush()
	if diff := cmp.Diff([]int64{1, 1}, endsAfterPowerCut(t, c, 2)); diff != "" {
		t.Error(diff)
	}
	stop(t, s)
}

func TestFailedSharedFlushIsFinal(t *testing.T) {
	for _, tt := range []struct {
		call    string
		err     error
		offline []bool
	}{
		{"writeback orders-1/", errInjected, []bool{false, true, false}},
		{"writeback orders-1/", vfs.ErrFull, []bool{false, true, false}},
		{"commit", errInjected, []bool{true, true, true}},
	} {
		c := vfs.NewCrash("/data").WithJournal()
		s := openStore(t, testOptions(c, "/data"))
		logs := openSynced(t, s, 3, defaultConfig())
		appendToAll(t, logs, "second")
		failCalls(c, tt.call, tt.err)
		s.flush()
		c.Fail(nil)
		for i, l := range logs {
			err := l.Sync(t.Context())
			if offline := kafka.CodeOf(err) == kafka.KafkaStorageError; offline != tt.offline[i] {
				t.Errorf("%s fails with %v: got %v for %v, want offline=%t", tt.call, tt.err, err, l.tp, tt.offline[i])
			}
			if got := l.currentEntry().recoveryPoint; (got == 1) != tt.offline[i] {
				t.Errorf("%s fails with %v: %v has the recovery point %d", tt.call, tt.err, l.tp, got)
			}
		}
		if !errors.Is(s.Healthy(), tt.err) {
			t.Errorf("%s fails with %v: the store's health is %v", tt.call, tt.err, s.Healthy())
		}
	}
}

const slowWrite = 100 * time.Microsecond

// slowJournalFS is a slowSyncFS with a journal, whose flush takes as long as an fsync. It counts
// the files in syncs.
type slowJournalFS struct {
	slowSyncFS
	vfs.Journal
	flushes atomic.Int64
}

func newSlowJournalFS(c *vfs.Crash) *slowJournalFS {
	journal, _ := c.WithJournal().OpenJournal("")
	return &slowJournalFS{slowSyncFS: slowSyncFS{c, new(atomic.Int64)}, Journal: journal}
}

func (s *slowJournalFS) OpenJournal(string) (vfs.Journal, error) { return s, nil }

func (s *slowJournalFS) Covers(f vfs.File) bool {
	slow, ok := f.(slowSyncFile)
	return ok && s.Journal.Covers(slow.File)
}

func unwrapSlow(files []vfs.File) (inner []vfs.File) {
	for _, f := range files {
		inner = append(inner, f.(slowSyncFile).File)
	}
	return inner
}

func (s *slowJournalFS) Write(files []vfs.File) []error {
	time.Sleep(slowWrite)
	return s.Journal.Write(unwrapSlow(files))
}

func (s *slowJournalFS) Commit(files []vfs.File) error {
	time.Sleep(time.Millisecond)
	s.syncs.Add(int64(len(files)))
	s.flushes.Add(1)
	return s.Journal.Commit(unwrapSlow(files))
}

func alwaysConfig() storage.Config {
	c := defaultConfig()
	c.Flush = storage.FlushAlways
	return c
}

func TestBusyCommittersShareFlushes(t *testing.T) {
	for partitions, wantShared := range map[int32]int64{1: 0, maxOwnSyncs: 0, 200: 1, 2 * maxGroupLogs: 2} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			fsys := newSlowJournalFS(c)
			s := openStore(t, testOptions(fsys, "/data"))
			defer stop(t, s)
			logs := openSynced(t, s, partitions, alwaysConfig())
			calls := syncCalls(c, func() {
				appendToAll(t, logs, "second")
				s.flush() // must leave the logs to their committers
				for _, l := range logs {
					must(t, l.Wait(t.Context(), 2))
				}
			})
			own := countOwnSyncs(calls)
			if shared := fsys.flushes.Load(); own != min(int(partitions), maxOwnSyncs) || shared != wantShared {
				t.Errorf("%d partitions: got %d own and %d shared flushes, want %d shared", partitions, own, shared, wantShared)
			}
			if ends := endsAfterPowerCut(t, c, partitions); slices.Min(ends) != 2 {
				t.Errorf("%d partitions: acknowledged batches are lost: %v", partitions, ends)
			}
			synctest.Wait()
			if n := len(s.queues.tenants); n != 0 {
				t.Errorf("%d partitions: %d idle tenants have a queue", partitions, n)
			}
		})
	}
}

// Each append takes so long that fewer than maxOwnSyncs fsyncs would be in progress.
func TestWideRequestSharesFlushesFromItsStart(t *testing.T) {
	for partitions, wantOwn := range map[int]int{maxOwnSyncs: maxOwnSyncs, maxOwnSyncs + 1: 0} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			s := openStore(t, testOptions(newSlowJournalFS(c), "/data"))
			logs := openSynced(t, s, int32(partitions), alwaysConfig())
			calls := syncCalls(c, func() {
				for _, l := range logs {
					_, err := l.AppendWith(batch(1, 0, "second"), noon, storage.AppendOptions{Together: partitions})
					must(t, err)
					time.Sleep(2 * slowWrite)
				}
				s.work.Wait()
			})
			if got := countOwnSyncs(calls); got != wantOwn {
				t.Errorf("%d partitions: got %d fsyncs of their own, want %d", partitions, got, wantOwn)
			}
		})
	}
}

func countOwnSyncs(calls []string) int {
	return len(slices.DeleteFunc(calls, func(call string) bool { return !strings.HasPrefix(call, "sync ") }))
}

func TestQueuedCommitsGetTheirOwnResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, testOptions(newSlowJournalFS(c), "/data"))
		logs := openSynced(t, s, 20, alwaysConfig())
		rolling := alwaysConfig()
		rolling.SegmentBytes, rolling.Holding = 100, logs[0].cfg.Load().Holding
		logs[18].Configure(rolling)
		failCalls(c, "writeback orders-19/", errInjected)
		for _, l := range logs {
			appendBatch(t, l, batch(1, 0, "second"))
			synctest.Wait() // the last ones form a group
		}
		s.work.Wait()
		if ends := endsAfterPowerCut(t, c, 19); slices.Min(ends) != 2 {
			t.Errorf("not all batches were committed: %v", ends)
		}
		for i, l := range logs {
			if err := l.Wait(t.Context(), 2); errors.Is(err, errInjected) != (i == 19) {
				t.Errorf("%v: got %v", l.tp, err)
			}
		}
	})
}

func TestOneTenantsSharedFlushesDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := newSlowJournalFS(vfs.NewCrash("/data"))
		s := openStore(t, testOptions(fsys, "/data"))
		busy := openSynced(t, s, 1000, alwaysConfig())
		quiet := openTopicOf(t, s, limitedLedger(), "quiet", 1, alwaysConfig())[0]
		must(t, quiet.Wait(t.Context(), appendBatch(t, quiet, batch(1, 0, "first")).NextOffset))
		appendToAll(t, busy, "second")
		time.Sleep(time.Millisecond * 3 / 2) // its second group is in progress
		start, before := time.Now(), fsys.syncs.Load()
		must(t, quiet.Wait(t.Context(), appendBatch(t, quiet, batch(1, 0, "second")).NextOffset))
		if took, synced := time.Since(start), fsys.syncs.Load()-before; took != time.Millisecond || synced < 100 || synced >= 300 {
			t.Errorf("acknowledged after %v and %d syncs, want the time of one fsync and 100 to 299", took, synced)
		}
		s.work.Wait()
	})
}

// sharedWorkload writes to several logs across restarts, and notes what must be durable.
type sharedWorkload struct {
	epochs [3][]int32 // the leader epoch of each batch that was attempted
	synced [3]int64
}

func (w *sharedWorkload) open(s *Store, partition int) (*Log, error) {
	l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: int32(partition)}, ordersID, smallSegments())
	if err != nil {
		return nil, err
	}
	return l.(*Log), nil
}

// run kills the first store and stops the second. It reports whether it got that far.
func (w *sharedWorkload) run(c *vfs.Crash) bool {
	s := w.runPhase(c)
	if s == nil {
		return false
	}
	kill(s)
	s = w.runPhase(c)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return s != nil && s.Run(ctx) == nil
}

// runPhase returns nil after a crash.
func (w *sharedWorkload) runPhase(c *vfs.Crash) *Store {
	s, err := Open(testOptions(c, "/data"), zap.NewNop(), nil)
	if err != nil {
		return nil
	}
	for step := range 4 { // the second phase rolls
		if !w.appendAndFlush(s) {
			return nil
		}
		if step == 1 && s.checkpoint() != nil {
			return nil
		}
	}
	return s
}

func (w *sharedWorkload) appendAndFlush(s *Store) bool {
	var logs []*Log
	for p := range w.epochs {
		l, err := w.open(s, p)
		if err != nil {
			return false
		}
		value := fmt.Sprint("value ", len(w.epochs[p]))
		w.epochs[p] = append(w.epochs[p], s.Epoch())
		if _, err := l.Append(batch(1, noon.UnixMilli(), value), noon); err != nil {
			return false
		}
		logs = append(logs, l)
	}
	s.flush()
	for p, l := range logs {
		w.synced[p] = l.currentEntry().recoveryPoint
	}
	return s.Healthy() == nil
}

func (w *sharedWorkload) check(t *testing.T, c *vfs.Crash) {
	s := openStore(t, testOptions(c, "/data"))
	for p, epochs := range w.epochs {
		l, err := w.open(s, p)
		must(t, err)
		got := values(t, l, 0)
		if int64(len(got)) < w.synced[p] {
			t.Errorf("%v has %d records, but %d were synced", l.tp, len(got), w.synced[p])
		}
		var want storage.Epochs
		for offset, value := range got {
			if value != fmt.Sprint("value ", offset) {
				t.Errorf("%v has %q at offset %d", l.tp, value, offset)
			}
			want = want.With(epochs[offset], int64(offset))
		}
		history, err := l.Epochs()
		must(t, err)
		if diff := cmp.Diff(want.With(s.Epoch(), int64(len(got))), history); diff != "" {
			t.Errorf("leader epochs of %v: %s", l.tp, diff)
		}
	}
	kill(s)
}

// The last log is on another file system, so both ways to sync are crashed.
func TestCrashAtEveryCallOfSharedFlushes(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	whole := vfs.NewCrash("/data").WithJournal("orders-2")
	if !new(sharedWorkload).run(whole) || !slices.Contains(whole.Calls(), "writeback orders-0/"+baseName(0)+logSuffix) {
		t.Fatalf("the workload failed or shared no flush: %q", whole.Calls())
	}
	for call := range len(whole.Calls()) + 1 {
		c := vfs.NewCrash("/data").WithJournal("orders-2")
		c.CutAt(call+1, 30)
		var w sharedWorkload
		w.run(c)
		for _, after := range []*vfs.Crash{c.AfterKill(), c.AfterPowerCut(0), c.AfterPowerCut(uint64(call + 1))} {
			w.check(t, after)
		}
		if calls := c.Calls(); t.Failed() {
			t.Fatalf("the last calls were %q", calls[max(0, len(calls)-8):])
		}
	}
}
