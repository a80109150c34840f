package segment

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/segment/wal"
	"kaasd/internal/storage/vfs"
)

// withoutAnySpace fills a disk on which the broker does not get the blocks that it frees, as on an ext4 that root has filled.
func withoutAnySpace(t testing.TB, c *vfs.Crash) *vfs.Crash {
	if err := c.Remove(spareName); !isNotExist(err) {
		must(t, err)
	}
	c.Fill()
	return c
}

func wantRecords(t *testing.T, s *Store, partitions int32, want ...string) {
	t.Helper()
	for _, l := range openTopicOf(t, s, limitedLedger(), "orders", partitions, alwaysConfig()) {
		if got := values(t, l, 0); !slices.Equal(got, want) {
			t.Fatalf("%v: got %d records, want %d", l.tp, len(got), len(want))
		}
	}
}

func TestReplayWithoutSpaceServesEveryRecord(t *testing.T) {
	const partitions = 8
	c := killedWithManyCopies(t, partitions)
	for _, end := range []func(*Store){killIdle, func(s *Store) { stop(t, s) }, killIdle} {
		s := openStore(t, alwaysOptions(withoutAnySpace(t, c)))
		wantRecords(t, s, partitions, "first", severalBlocks)
		s.recoverPostponed()
		s.tryCheckpoint()
		wantOfflineLogs(t, s, "without space", 0)
		end(s)
		c = c.AfterPowerCut(0)
	}
	s := openStore(t, alwaysOptions(c))
	wantRecords(t, s, partitions, "first", severalBlocks)
	if got := lossesOf(s); got != (losses{}) {
		t.Errorf("got the losses %+v", got)
	}
}

func TestOldWALStaysUntilTheBufferedReplayIsSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := killedWithManyCopies(t, 2)
		failCalls(c, "write orders-1/", vfs.ErrFull)
		s := openStore(t, alwaysOptions(c))
		go s.bufferBudget.run(t.Context())
		go s.runCheckpoints(t.Context())
		time.Sleep(s.o.CheckpointInterval + 2*bufferTime)
		c.Fail(nil)
		time.Sleep(2 * bufferTime) // the file has the record now, but no sync
		s.finishReplay()
		must(t, s.CheckReplayed()) // a backup reads the files
		if ends := endsAfterPowerCut(t, c, 2); slices.Min(ends) != 2 {
			t.Errorf("before the sync: got the ends %v, want 2", ends)
		}
		time.Sleep(s.o.CheckpointInterval)
		if name, found := wal.AnyFile(c, walDir("/data")); found {
			t.Errorf("%s is still there", name)
		}
		if ends := endsAfterPowerCut(t, c, 2); slices.Min(ends) != 2 {
			t.Errorf("after the sync: got the ends %v, want 2", ends)
		}
	})
}

func TestOldWALOutlivesASyncThatHasOvertakenAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := killedWithManyCopies(t, 1)
		failCalls(c, "write orders-0/", vfs.ErrFull)
		s := openStore(t, alwaysOptions(c))
		c.Fail(nil)
		drainBuffers(t, s)
		failLate(c, s, losesBlock(firstSegment, vfs.BlockSize), false)
		s.recoverPostponed()
		wantIntact(t, c, "first", severalBlocks)
		time.Sleep(time.Second)
	})
}

// The killed process has written a group, but has neither synced nor acknowledged it.
func TestBufferedReplayShowsNothingThatAPowerCutCanTake(t *testing.T) {
	c := vfs.NewCrash("/data")
	hooks := &hookFS{FS: c}
	s := openStore(t, alwaysOptions(hooks))
	l := openSynced(t, s, 1, alwaysConfig())[0]
	commitAll(t, []*Log{l}, severalBlocks)
	var killed *vfs.Crash
	hooks.set(func(op, name string) {
		if op == "sync" && strings.HasSuffix(name, ".wal") {
			killed = c.AfterQuickRestart()
		}
	})
	commitAll(t, []*Log{l}, "unsynced")
	s = openStore(t, alwaysOptions(withoutAnySpace(t, killed)))
	wantRecords(t, s, 1, "first", severalBlocks, "unsynced")
	wantIntact(t, killed, "first", severalBlocks, "unsynced")
}

// Only the active segment can have a buffer.
func TestReplayThatMustRollWaitsForSpace(t *testing.T) {
	c := vfs.NewCrash("/data")
	config := alwaysConfig()
	config.SegmentBytes = int64(len(severalBlocks)) + 1000
	s := openStore(t, alwaysOptions(c))
	logs := openSynced(t, s, 1, config)
	must(t, s.checkpoint())
	commitAll(t, logs, severalBlocks)
	commitAll(t, logs, severalBlocks)
	killIdle(s)
	c = c.AfterPowerCut(0)
	failCalls(c, "write orders-0/"+baseName(0)+logSuffix, vfs.ErrFull)
	s = openStore(t, alwaysOptions(c))
	if _, err := openLog(t, s, config).Epochs(); !errors.Is(err, vfs.ErrFull) || s.OfflineLogs() != 1 {
		t.Errorf("got %v and %d offline logs, want %v and 1", err, s.OfflineLogs(), vfs.ErrFull)
	}
	c.Fail(nil)
	wantRecords(t, s, 1, "first", severalBlocks, severalBlocks)
}

func TestStopOnAFullDiskSucceeds(t *testing.T) {
	for name, flush := range map[string]storage.Flush{"always": storage.FlushAlways, "interval": storage.FlushInterval, "os": storage.FlushOS} {
		for _, segmentBytes := range []int64{1 << 30, 2 * maxCopyBytes / 10} { // a sealed segment needs space for its indexes
			c := vfs.NewCrash("/data")
			options := func(c *vfs.Crash) Options {
				o := alwaysOptions(c)
				o.FlushAlways = flush == storage.FlushAlways
				return o
			}
			config := defaultConfig()
			config.Flush, config.SegmentBytes = flush, segmentBytes
			s := openStore(t, options(c))
			for range 2 {
				commitAll(t, []*Log{openLog(t, s, config)}, severalBlocks)
			}
			withoutAnySpace(t, c)
			stop(t, s)
			s = openStore(t, options(c.AfterPowerCut(0)))
			if got := values(t, openLog(t, s, config), 0); len(got) != 2 || s.MayHaveLostWrites() || s.StoppedCleanly() {
				t.Errorf("%s, segments of %d bytes: got %d records, lost writes = %t and a marker = %t, want 2 and neither",
					name, segmentBytes, len(got), s.MayHaveLostWrites(), s.StoppedCleanly())
			}
		}
	}
}

func TestStopFailsIfAFullDiskLeavesRecordsUnsynced(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, testOptions(c, "/data"))
	appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 0, "its file has no durable name"))
	failCalls(c, "syncdir orders-0", vfs.ErrFull)
	s.close()
	if err := s.stop(); !errors.Is(err, vfs.ErrFull) {
		t.Errorf("got %v, want %v", err, vfs.ErrFull)
	}
}

func TestStartRemovesTheSecondSpareFile(t *testing.T) {
	const name = "/data/wal/" + obsoleteSpareFile
	c := vfs.NewCrash("/data")
	stop(t, openStore(t, alwaysOptions(c)))
	must(t, vfs.WriteFile(c, name, nil))
	if openStore(t, alwaysOptions(c)); vfs.Exists(c, name) {
		t.Errorf("%s is still there", name)
	}
}
