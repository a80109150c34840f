package segment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/vfs"
)

var severalBlocks = strings.Repeat("x", 3*vfs.BlockSize)

func losesBlock(name string, pos int64) func(vfs.Block) bool {
	return func(b vfs.Block) bool { return b == vfs.Block{Name: name, Pos: pos} }
}

// wantIntact checks the records of orders-0 after a power cut, and that no loss is reported.
func wantIntact(t *testing.T, c *vfs.Crash, want ...string) {
	t.Helper()
	s := openStore(t, alwaysOptions(c.AfterPowerCut(0)))
	if got := values(t, openLog(t, s, alwaysConfig()), 0); !slices.Equal(got, want) || lossesOf(s) != (losses{}) {
		t.Errorf("got %d of %d records, and the losses %+v", len(got), len(want), lossesOf(s))
	}
}

func TestFailedFlushOfTheWALCostsNoRecord(t *testing.T) {
	for _, evicts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			s := openStore(t, alwaysOptions(c))
			ctx, cancel := context.WithCancel(t.Context())
			stopped := make(chan error)
			go func() { stopped <- s.Run(ctx) }()
			logs := openSynced(t, s, 2, alwaysConfig())
			commitAll(t, logs[:1], severalBlocks)
			writeBuffers(t, s)
			c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Evicts: evicts})
			commitAll(t, logs[1:], "its own sync commits this")
			synctest.Wait()
			if repaired := logs[0].commit.syncedEnd.Load() == 2; repaired == evicts || (s.OfflineLogs() == 1) != evicts {
				t.Errorf("evicts = %t: got a repair = %t and %d offline logs", evicts, repaired, s.OfflineLogs())
			}
			cancel()
			<-stopped
			wantIntact(t, c, "first", severalBlocks)
		})
	}
}

// The log's sync succeeds while the sync that has lost its block has not returned.
func TestSyncThatOverlapsAFailureIsRepeated(t *testing.T) {
	for _, evicts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			s := openStore(t, alwaysOptions(c))
			l := openSynced(t, s, 1, alwaysConfig())[0]
			commitAll(t, []*Log{l}, severalBlocks)
			writeBuffers(t, s)
			c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Evicts: evicts, Delay: time.Second})
			go func() { _ = s.o.FS.SyncDir("/data") }()
			synctest.Wait()
			start := time.Now()
			must(t, l.syncUnconfirmed(true))
			if point := l.currentEntry().recoveryPoint; point != 1 || time.Since(start) > 0 {
				t.Errorf("got the recovery point %d after %v, want 1 at once", point, time.Since(start))
			}
			s.releaseWAL()
			wantIntact(t, c, "first", severalBlocks)
			if err := l.sync(true); (err != nil) != evicts || s.MayHaveLostWrites() != evicts {
				t.Errorf("evicts = %t: got %v and lost writes = %t", evicts, err, s.MayHaveLostWrites())
			}
			terminate(s)
			if !evicts {
				wantIntact(t, c, "first", severalBlocks)
			}
		})
	}
}

func TestBrokerRepeatsAnOverlappedSyncByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, withoutWAL(alwaysOptions(c)))
		go s.runRepairs(t.Context())
		l := openSynced(t, s, 1, alwaysConfig())[0]
		l.syncMu.Lock() // the commit follows the failure
		a := appendBatch(t, l, batch(1, 0, severalBlocks))
		c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Delay: time.Second})
		go func() { _ = s.o.FS.SyncDir("/data") }()
		synctest.Wait()
		l.syncMu.Unlock()
		must(t, l.Wait(t.Context(), a.NextOffset))
		time.Sleep(2 * time.Second)
		wantIntact(t, c, "first", severalBlocks)
	})
}

func TestFailedFlushFailsASmallFileThatItMayHaveReached(t *testing.T) {
	c := vfs.NewCrash("/data")
	fsys := watchedFS{c, newFlushWatch()}
	f, err := fsys.OpenWrite("/data/f")
	must(t, err)
	denied := &fs.PathError{Op: "open", Path: "/data", Err: fs.ErrPermission}
	for cause, want := range map[error]error{errInjected: errFlushFailed, denied: nil, vfs.ErrFull: nil, vfs.ErrDescriptors: nil} {
		_, err = f.WriteAt([]byte("x"), 0)
		must(t, err)
		failCalls(c, "syncdir", cause)
		_ = fsys.SyncDir("/data")
		if got := f.Sync(); !errors.Is(got, want) {
			t.Errorf("after %v: got %v, want %v", cause, got, want)
		}
	}
}

func TestTopicIDOutlivesAFailedFlush(t *testing.T) {
	const name = "/data/orders-0/" + metadataFile
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	l := openLog(t, s, alwaysConfig())
	commitAll(t, []*Log{l}, "first")
	c.FailFlush(vfs.FailedFlush{Loses: losesBlock(name, 0), Evicts: true})
	_ = s.o.FS.SyncDir("/data")
	must(t, l.sync(true))
	if id, err := readMetadata(c.AfterPowerCut(0), "/data/orders-0"); id != ordersID {
		t.Errorf("got the ID %v and %v, want %v", id, err, ordersID)
	}
}

func TestUnreadableBlocksAfterAPowerCut(t *testing.T) {
	for name, tt := range map[string]struct {
		block   vfs.Block
		records int
		lost    bool
	}{
		"behind the last group": {vfs.Block{Name: firstWALFile, Pos: 9 * vfs.BlockSize}, 3, false},
		"first of the WAL":      {vfs.Block{Name: firstWALFile}, 3, false},
		"replaced by the WAL":   {vfs.Block{Name: firstSegment, Pos: 4 * vfs.BlockSize}, 3, false},
		"topic ID":              {vfs.Block{Name: "/data/orders-0/" + metadataFile}, 3, false},
		"checkpoint":            {vfs.Block{Name: "/data/" + checkpointFile}, 3, false},
		"end of a synced batch": {vfs.Block{Name: firstSegment, Pos: 3 * vfs.BlockSize}, 2, true},
	} {
		c := vfs.NewCrash("/data")
		s := openStore(t, alwaysOptions(c))
		l := openLog(t, s, alwaysConfig())
		appendBatch(t, l, batch(1, 0, severalBlocks))
		s.work.Wait()
		must(t, l.sync(true))
		s.releaseWAL()
		must(t, s.checkpoint())
		for range 2 {
			commitAll(t, []*Log{l}, severalBlocks)
		}
		writeBuffers(t, s)
		killIdle(s)
		edit(t, c, firstWALFile, func(b []byte) []byte { return append(b, make([]byte, 10*vfs.BlockSize)...) })
		c = c.AfterKill().AfterPowerCut(0)
		if !c.MakeUnreadable(tt.block) {
			t.Fatalf("%s: there is no such block", name)
		}
		if err := CheckReplayed(c, "/data"); err != nil && !errors.Is(err, ErrNotReplayed) {
			t.Errorf("%s: got %v from the check", name, err)
		}
		s = openStore(t, alwaysOptions(c))
		got := maps.Collect(valuesAt(t, openLog(t, s, alwaysConfig()), 0))
		if len(got) != tt.records || s.MayHaveLostWrites() != tt.lost {
			t.Errorf("%s: got %d records and lost writes = %t, want %d and %t", name, len(got), s.MayHaveLostWrites(), tt.records, tt.lost)
		}
	}
}

// No checkpoint knows that the batch was synced, and the WAL never had it.
func TestUnreadableBlockOfAnAcknowledgedBatchIsReported(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, strings.Repeat("x", 2*maxCopyBytes))
	killIdle(s)
	for call := range 30 {
		after := c.AfterPowerCut(0)
		after.MakeUnreadable(vfs.Block{Name: firstSegment, Pos: vfs.BlockSize})
		after.CutAt(call+1, 0)
		_, _ = Open(alwaysOptions(after), nop, nil)
		if s := openStore(t, alwaysOptions(after.AfterKill().AfterPowerCut(0))); !s.MayHaveLostWrites() {
			t.Fatalf("no loss is reported after a recovery that has ended with %q", after.Calls())
		}
	}
}

// The second sync has nothing to do with the failure, but must not confirm the first.
func TestLaterSyncRepeatsAnOverlappedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, withoutWAL(alwaysOptions(c)))
		config := defaultConfig()
		config.SegmentBytes = int64(len(severalBlocks)) + 100
		l := openLog(t, s, config)
		for range 2 {
			appendBatch(t, l, batch(1, 0, severalBlocks))
		}
		c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Delay: time.Second})
		go func() { _ = s.o.FS.SyncDir("/data") }()
		synctest.Wait()
		must(t, l.syncUnconfirmed(false))
		time.Sleep(2 * time.Second)
		must(t, l.sync(true))
		wantIntact(t, c, severalBlocks, severalBlocks)
	})
}

func TestFailureDuringASyncRepeatsItAtOnce(t *testing.T) {
	c := vfs.NewCrash("/data")
	hooks := &hookFS{FS: c}
	s := openStore(t, withoutWAL(alwaysOptions(hooks)))
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, batch(1, 0, severalBlocks))
	hooks.set(func(op, _ string) {
		if op == "sync" {
			hooks.set(func(_, _ string) {})
			c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize)})
			_ = s.o.FS.SyncDir("/data")
		}
	})
	must(t, l.syncUnconfirmed(true))
	wantIntact(t, c, severalBlocks)
}

// The page cache has lost a batch that was never acknowledged, and the machine has not restarted.
func TestTailThatAFailedFlushHasTornIsNoLoss(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, withoutWAL(alwaysOptions(c)))
	l := openSynced(t, s, 1, defaultConfig())[0]
	appendBatch(t, l, batch(1, 0, severalBlocks))
	c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Evicts: true})
	_ = s.o.FS.SyncDir("/data")
	terminate(s)
	if s = openStore(t, alwaysOptions(c.AfterKill())); s.MayHaveLostWrites() {
		t.Error("got lost writes, although every acknowledged batch is there")
	}
}

func TestTornTailOfAnUnrecoveredLogIsNoLossLater(t *testing.T) {
	c := killedWithCopies(t).AfterPowerCut(0)
	edit(t, c, firstSegment, func(b []byte) []byte { return append(b, strings.Repeat("x", 5000)...) })
	failCalls(c, "truncate orders-0/0", vfs.ErrDescriptors)
	killIdle(openStore(t, alwaysOptions(c)))
	if s := openStore(t, alwaysOptions(c.AfterKill())); s.MayHaveLostWrites() || s.OfflineLogs() > 0 {
		t.Errorf("got lost writes = %t and %d offline logs, want neither", s.MayHaveLostWrites(), s.OfflineLogs())
	}
}

func TestDamageInAKeptFileOfTheWALIsReported(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	logs := openSynced(t, s, 2, alwaysConfig())
	commitAll(t, logs[:1], "only in the WAL")
	commitAll(t, logs[1:], "in the next group")
	logs[0].fail(errStopped)
	for range 2 { // the second file counts the first as released
		s.releaseWAL()
		commitAll(t, logs[1:], "later")
	}
	killIdle(s)
	c = c.AfterPowerCut(0)
	c.MakeUnreadable(vfs.Block{Name: firstWALFile, Pos: vfs.BlockSize})
	if !openStore(t, alwaysOptions(c)).MayHaveLostWrites() {
		t.Error("the loss is not reported")
	}
}

func TestWALAloneNeedsItsProperties(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "only in the WAL")
	killIdle(s)
	c = c.AfterPowerCut(0)
	c.MakeUnreadable(vfs.Block{Name: "/data/" + propertiesFile})
	if _, err := Open(alwaysOptions(c), nop, nil); !strings.Contains(fmt.Sprint(err), "mark-restored") {
		t.Errorf("got %v, want the advice to run mark-restored", err)
	}
}
