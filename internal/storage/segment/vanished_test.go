package segment

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

func expectOffline(t *testing.T, s *Store, want string) {
	t.Helper()
	s.checkFiles()
	got := ""
	if err := s.Healthy(); err != nil {
		got = err.Error()
	}
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("got the error %q, want %q", got, want)
	}
}

func TestShortenedSegmentIsNoticedAfterFurtherAppends(t *testing.T) {
	for _, tt := range []struct{ checked, unchecked, kept int }{{0, 1, 0}, {5, 0, 2}, {100, 100, 60}, {100, 10, 105}} {
		s := openStore(t, testOptions(vfs.Memory(), "/data"))
		l := openLog(t, s, defaultConfig())
		b := batch(1, 0, "value")
		for range tt.checked {
			appendBatch(t, l, b)
		}
		expectOffline(t, s, "")
		for range tt.unchecked {
			appendBatch(t, l, b)
		}
		file, err := s.o.FS.OpenWrite(l.last().logPath)
		must(t, err)
		must(t, file.Truncate(int64(tt.kept)*b.Size()))
		appendBatch(t, l, b)
		expectOffline(t, s, ".log has lost its batch")
		killIdle(s)
	}
}

func TestOnlyATopicOutlivesItsOldSegments(t *testing.T) {
	for _, tt := range []struct {
		tp      kafka.TopicPartition
		checked bool
		want    string
	}{{orders, true, ""}, {orders, false, baseName(0)}, {groupLog, true, baseName(0)}} {
		s := openStore(t, testOptions(vfs.Memory(), "/data"))
		l, err := s.Open(tt.tp, ordersID, smallSegments())
		must(t, err)
		for range 20 {
			appendBatch(t, l, batch(1, noon.UnixMilli(), "value"))
		}
		if tt.checked {
			expectOffline(t, s, "")
		}
		must(t, s.o.FS.Remove(l.(*Log).segments()[0].logPath))
		expectOffline(t, s, tt.want)
		killIdle(s)
	}
}

func TestReplacedDirectoryGetsNoFiles(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		defer kill(s)
		openLog(t, s, defaultConfig())
		must(t, o.FS.Rename(o.Dir, o.Dir+".old"))
		must(t, o.FS.MkdirAll(o.Dir))
		expectOffline(t, s, "removed or replaced")
		s.tryCheckpoint()
		if names, _ := o.FS.ReadDir(o.Dir); len(names) > 0 {
			t.Errorf("the store has written %s into another directory", names)
		}
	})
}

func TestCommitsAreDurableAfterTheWALHasVanished(t *testing.T) {
	c := vfs.NewCrash("/data")
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, alwaysOptions(c))
		logs := openSynced(t, s, 2, alwaysConfig())
		commitAll(t, logs, "second")
		s.groups.wal.Seal()
		commitAll(t, logs, "third")
		s.releaseWAL()
		commitAll(t, logs, "fourth") // one file is used, and one is free
		names, err := c.ReadDir("/data/wal")
		must(t, err)
		for _, name := range names {
			must(t, c.Remove(path.Join("/data/wal", name)))
		}
		must(t, c.Remove("/data/wal"))
		must(t, c.SyncDir("/data"))
		expectOffline(t, s, "")
		s.releaseWAL()
		commitAll(t, logs, "fifth")
		s.groups.wal.Seal()
		commitAll(t, logs, "sixth")
		killIdle(s)

		for seed := range uint64(8) {
			s = openStore(t, alwaysOptions(c.AfterPowerCut(seed)))
			l, err := s.Open(logs[0].tp, logs[0].id, alwaysConfig())
			must(t, err)
			if diff := cmp.Diff(append(allFour, "fifth", "sixth"), values(t, l, 0)); diff != "" || s.MayHaveLostWrites() {
				t.Errorf("seed %d: writes may be lost: %t\n%s", seed, s.MayHaveLostWrites(), diff)
			}
			stop(t, s)
		}
	})
}

func TestUnusedWALGetsItsDirectoryAgain(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	must(t, c.Remove(spareName))
	must(t, c.Remove("/data/wal"))
	must(t, c.SyncDir("/data"))
	expectOffline(t, s, "")
	killIdle(s)
	if openStore(t, alwaysOptions(c.AfterPowerCut(0))).MayHaveLostWrites() {
		t.Error("the replay has missed the directory")
	}
}

func TestCorruptStartOffsetComesFromTheCheckpoint(t *testing.T) {
	o := testOptions(vfs.Memory(), "/data")
	s := openStore(t, o)
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, batch(9, 0, "value"))
	_, err := l.DeleteRecords(t.Context(), 5)
	must(t, err)
	stop(t, s)
	must(t, vfs.WriteFile(o.FS, path.Join(l.dir(), startFile), nil))
	for range 2 { // the second time, only the new file has the offset
		s = openStore(t, o)
		l = openLog(t, s, defaultConfig())
		must(t, l.ready())
		if got := l.Offsets().Start; got != 5 {
			t.Errorf("the log starts at %d, want 5", got)
		}
		stop(t, s)
		must(t, o.FS.Remove(path.Join(o.Dir, checkpointFile)))
	}
}

// A start removes a directory only while the metadata log has the deletion of its topic.
func TestDeletionsAreDurableBeforeTheMetadataLogIsTruncated(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := testOptions(c, "/data")
	o.StrictTopics = []string{groupLog.Topic}
	s := openStore(t, o)
	defer killIdle(s)
	strict, err := s.Open(groupLog, kafka.TopicID{3}, defaultConfig())
	must(t, err)
	appendBatch(t, strict, batch(2, 0, "value"))
	syncFiles(t, strict)
	appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 0, "value"))
	must(t, s.Delete(orders, ordersID))
	before := len(c.Calls())
	_, err = strict.DeleteRecords(t.Context(), 1)
	must(t, err)
	calls := strings.Join(c.Calls()[before:], "\n") + "\n"
	if strings.Index(calls, "syncdir .\n") > strings.Index(calls, startFile) {
		t.Errorf("the data directory is synced too late:\n%s", calls)
	}
}

func TestShutdownNoticesAVanishedSegment(t *testing.T) {
	o := testOptions(vfs.Memory(), "/data")
	s := openStore(t, o)
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, batch(1, 0, "value"))
	must(t, o.FS.Remove(l.last().logPath))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(ctx); !strings.Contains(fmt.Sprint(err), l.last().logPath) || vfs.Exists(o.FS, "/data/clean") {
		t.Errorf("got %v, want an unclean shutdown that names the file", err)
	}
}
