package segment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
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

// failLate lets a flush of another file lose blocks now, and return in a second.
func failLate(c *vfs.Crash, s *Store, loses func(vfs.Block) bool, evicts bool) {
	c.FailFlush(vfs.FailedFlush{Loses: loses, Evicts: evicts, Delay: time.Second})
	go func() { _ = s.o.FS.SyncDir("/data") }()
	synctest.Wait()
}

// afterAStart returns the disk after a start on the same boot, and a kill.
func afterAStart(t *testing.T, c *vfs.Crash) *vfs.Crash {
	c = c.AfterQuickRestart()
	killIdle(openStore(t, alwaysOptions(c)))
	return c
}

func TestFailedFlushStopsTheStoreAndCostsNoRecord(t *testing.T) {
	for _, evicts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			s := openStore(t, alwaysOptions(c))
			ctx, cancel := context.WithCancel(t.Context())
			stopped := make(chan error)
			go func() { stopped <- s.Run(ctx) }()
			logs := openSynced(t, s, 2, alwaysConfig())
			commitAll(t, logs[:1], severalBlocks)
			drainBuffers(t, s)
			commitAll(t, logs[1:], "second")
			before := len(c.Calls())
			c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Evicts: evicts})
			a := appendBatch(t, logs[1], batch(1, 0, "its flush fails"))
			if err := logs[1].Wait(ctx, a.NextOffset); !errors.Is(err, ErrSync) {
				t.Errorf("the commit: got %v, want %v", err, ErrSync)
			}
			<-s.FlushFailed()
			late, err := s.Open(other, otherID, defaultConfig())
			must(t, err)
			if _, err := late.Append(batch(1, 0, "needs no sync"), noon); !errors.Is(err, ErrSync) {
				t.Errorf("an append: got %v, want %v", err, ErrSync)
			}
			s.releaseWAL()
			s.tryCheckpoint()
			synctest.Wait()
			noted := c.AfterPowerCut(0) // without a shutdown
			cancel()
			if err := <-stopped; !errors.Is(err, ErrSync) {
				t.Errorf("Run: got %v, want %v", err, ErrSync)
			}
			for _, call := range c.Calls()[before:] {
				releases := strings.HasPrefix(call, "write wal/") && strings.Contains(call, " 0+") || strings.HasPrefix(call, "remove wal/")
				if releases || strings.HasPrefix(call, "rename "+checkpointFile) || strings.HasPrefix(call, "rename "+cleanFile) {
					t.Errorf("got the call %q after the failure", call)
				}
			}
			wantIntact(t, c, "first", severalBlocks)
			wantIntact(t, afterAStart(t, c), "first", severalBlocks)
			for _, want := range []bool{true, false} { // only the next start reports it
				s := openStore(t, alwaysOptions(noted))
				if got := testutil.ToFloat64(s.metrics.failedFlush) > 0; got != want {
					t.Errorf("got a reported flush = %t, want %t", got, want)
				}
				stop(t, s)
			}
		})
	}
}

func TestFailedFlushIsALossWithoutFlushAlways(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := testOptions(c, "/data")
	o.BootID = "same"
	s := openStore(t, o)
	appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 0, "acknowledged from memory"))
	c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, 0), Evicts: true})
	_ = s.o.FS.SyncDir("/data")
	terminate(s)
	raw, err := readPropertiesFile(c.AfterPowerCut(0), "/data")
	must(t, err)
	if p, err := decodeProperties(raw); err != nil || !p.lostWrites {
		t.Errorf("got %+v and %v, want lost writes", p, err)
	}
}

// The log's sync succeeds while the flush that has lost its block has not returned.
func TestNoCopyIsDroppedForASyncThatHasOvertakenAFailure(t *testing.T) {
	for name, drop := range map[string]func(*Store){
		"checkpoint": func(s *Store) { _ = s.checkpoint() },
		"release":    (*Store).releaseWAL,
		"check":      (*Store).checkFiles,
	} {
		for _, evicts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/evicts=", evicts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := vfs.NewCrash("/data")
					s := openStore(t, alwaysOptions(c))
					l := openSynced(t, s, 1, alwaysConfig())[0]
					commitAll(t, []*Log{l}, severalBlocks)
					drainBuffers(t, s)
					failLate(c, s, func(b vfs.Block) bool { return b.Name == firstSegment }, evicts)
					must(t, l.sync(true))
					drop(s)
					if got := lossesOf(s); got != (losses{}) {
						t.Errorf("got the losses %+v, although the WAL has the record", got)
					}
					wantIntact(t, c, "first", severalBlocks)
					time.Sleep(time.Second)
				})
			})
		}
	}
}

func TestOldRecordsOfAnInternalLogOutliveAnOvertakenSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, alwaysOptions(c))
		l, err := s.Open(groupLog, otherID, alwaysConfig())
		must(t, err)
		commitAll(t, []*Log{l.(*Log)}, "state")
		commitAll(t, []*Log{l.(*Log)}, "snapshot")
		failLate(c, s, func(vfs.Block) bool { return false }, false)
		if start, err := l.DeleteRecords(t.Context(), 1); !errors.Is(err, ErrSync) {
			t.Errorf("got the start offset %d and %v, want %v", start, err, ErrSync)
		}
	})
}

func TestCleanerKeepsTheOldSegmentsIfItsSyncHasOvertakenAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, alwaysOptions(c))
		config := alwaysConfig()
		config.Compact = true
		config.SegmentBytes = 100
		l := openSynced(t, s, 1, config)[0]
		commitAll(t, []*Log{l}, "second")
		syncFiles(t, l)
		content := func(write func(record.Batch) error) ([]storage.AbortedTxn, error) {
			err := write(batch(1, 0, "first"))
			failLate(c, s, func(b vfs.Block) bool { return strings.HasSuffix(b.Name, cleanedSuffix) }, false)
			return nil, err
		}
		if err := (cleanable{l}).Replace(t.Context(), []compact.Segment{{Base: 0, Next: 1}}, nil, content); !errors.Is(err, ErrSync) {
			t.Errorf("got %v, want %v", err, ErrSync)
		}
		wantIntact(t, c, "first", "second")
		time.Sleep(time.Second)
	})
}

// A producer relies on such a sync. A start on the same boot still finds the record in the page cache.
func TestSyncThatHasOvertakenAFailureIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, withoutWAL(alwaysOptions(c)))
		l := openSynced(t, s, 1, alwaysConfig())[0]
		l.syncMu.Lock() // the commit follows the failure
		a := appendBatch(t, l, batch(1, 0, severalBlocks))
		failLate(c, s, losesBlock(firstSegment, vfs.BlockSize), false)
		l.syncMu.Unlock()
		must(t, l.Wait(t.Context(), a.NextOffset))
		<-s.FlushFailed()
		terminate(s)
		for records, after := range map[int]*vfs.Crash{1: c, 2: afterAStart(t, c)} {
			s := openStore(t, alwaysOptions(after.AfterPowerCut(0)))
			if got := values(t, openLog(t, s, alwaysConfig()), 0); len(got) != records || !s.MayHaveLostWrites() {
				t.Errorf("got %d records and lost writes = %t, want %d and true", len(got), s.MayHaveLostWrites(), records)
			}
		}
	})
}

// The overtaking sync writes a producer snapshot, and no checkpoint has the log.
func TestRecoveryRewritesASealedSegmentWhoseSyncHasOvertakenAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		config := alwaysConfig()
		config.SegmentBytes = int64(len(severalBlocks)) + 100
		s := openStore(t, alwaysOptions(c))
		l := openLog(t, s, config)
		for range 2 {
			commitAll(t, []*Log{l}, severalBlocks)
		}
		failLate(c, s, losesBlock(firstSegment, vfs.BlockSize), false)
		must(t, l.sync(false))
		time.Sleep(2 * time.Second)
		wantIntact(t, afterAStart(t, c), severalBlocks, severalBlocks)
	})
}

func TestNoCommitWaitsForTheSyncOfAnotherFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hooks := &hookFS{FS: vfs.NewCrash("/data")}
		s := openStore(t, alwaysOptions(hooks))
		logs := openSynced(t, s, 2, alwaysConfig())
		hooks.set(func(op, name string) {
			if op == "sync" && name == firstSegment {
				time.Sleep(15 * time.Second)
			}
		})
		large := strings.Repeat("x", 2*maxCopyBytes)
		appendToAll(t, logs[:1], large)
		synctest.Wait()
		start := time.Now()
		for range 4 {
			commitAll(t, logs[1:], large)
			go s.tryCheckpoint() // it does wait
			synctest.Wait()
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("the commits have taken %v, want no wait", took)
		}
		time.Sleep(time.Minute)
	})
}

func TestWhichErrorsAreAFailedFlush(t *testing.T) {
	denied := &fs.PathError{Op: "open", Path: "/data", Err: fs.ErrPermission}
	for cause, want := range map[error]error{
		errInjected: ErrSync, denied: nil, vfs.ErrFull: nil, syscall.ENOSPC: nil, syscall.EDQUOT: nil, vfs.ErrDescriptors: nil,
	} {
		w := newFlushWatch()
		running := w.sync(func() error {
			_ = w.sync(func() error { return cause })
			return nil
		})
		if later := w.sync(func() error { return nil }); !errors.Is(running, want) || !errors.Is(later, want) {
			t.Errorf("after %v: got %v for a running sync and %v for a later one, want %v", cause, running, later, want)
		}
	}
}

// killedWithManyCopies returns a disk on which only the WAL has the second record of each partition.
func killedWithManyCopies(t *testing.T, partitions int32) *vfs.Crash {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	logs := openSynced(t, s, partitions, alwaysConfig())
	must(t, s.checkpoint())
	commitAll(t, logs, severalBlocks)
	killIdle(s)
	return c.AfterQuickRestart()
}

// Each sync of the start fails in turn, and the disk loses all that is unsynced.
func TestFailedFlushDuringTheRecoveryCostsNoRecord(t *testing.T) {
	const partitions = 4
	killed := killedWithManyCopies(t, partitions)
	for skip, failed := 0, true; failed; skip++ {
		for _, evicts := range []bool{false, true} {
			c := killed.AfterQuickRestart()
			c.FailFlush(vfs.FailedFlush{Skip: skip, Evicts: evicts, Loses: func(vfs.Block) bool { return true }})
			s, err := Open(alwaysOptions(c), nop, nil)
			if err != nil {
				syncs := slices.DeleteFunc(c.Calls(), func(call string) bool { return !strings.HasPrefix(call, "sync") })
				if call := syncs[skip]; !errors.Is(err, ErrSync) || call != "syncdir ." && !strings.Contains(call, propertiesFile) {
					t.Fatalf("the start has failed at %q: %v", call, err)
				}
			} else {
				failed = testutil.ToFloat64(s.metrics.failedFlush) > 0 || s.Healthy() != nil
				wantOfflineLogs(t, s, "after a single failure", 0)
				s.tryCheckpoint()
				killIdle(s)
			}
			if ends := endsAfterPowerCut(t, c, partitions); slices.Min(ends) != 2 {
				t.Fatalf("sync %d, evicts = %t: got the ends %v, want 2", skip, evicts, ends)
			}
		}
	}
}

// The first log's sync finds no descriptor, and the failure of the second then reaches what the first has written.
func TestFailureOfALaterLogReachesNoUnsyncedReplay(t *testing.T) {
	c := vfs.NewCrash("/data")
	config := alwaysConfig()
	config.SegmentBytes = int64(len(severalBlocks)) + 1000
	s := openStore(t, alwaysOptions(c))
	logs := openSynced(t, s, 2, config)
	must(t, s.checkpoint())
	commitAll(t, logs, severalBlocks)
	commitAll(t, logs, severalBlocks)
	killIdle(s)
	c = c.AfterPowerCut(0)

	hooks := &hookFS{FS: c}
	hooks.set(func(op, name string) {
		if op == "sync" && strings.HasPrefix(name, "/data/orders-1/") {
			c.FailFlush(vfs.FailedFlush{Loses: func(b vfs.Block) bool { return strings.HasSuffix(b.Name, logSuffix) }})
		}
	})
	written := false // only its second load gets to replay
	c.Fail(func(call string) error {
		isFirstWrite := !written && strings.HasPrefix(call, "write orders-0/")
		written = written || isFirstWrite
		if isFirstWrite || strings.HasPrefix(call, "create orders-0/"+baseName(0)+indexSuffix) {
			return vfs.ErrDescriptors
		}
		return nil
	})
	s = openStore(t, alwaysOptions(hooks))
	c.Fail(nil)
	must(t, openLog(t, s, config).ready())
	s.tryCheckpoint()
	wantIntact(t, c, "first", severalBlocks, severalBlocks)
}

// The killed process has not acknowledged the batch, and the page cache loses it during the recovery.
func TestTailThatAFlushOfTheRecoveryHasTornIsNoLoss(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, withoutWAL(alwaysOptions(c)))
	appendBatch(t, openSynced(t, s, 1, defaultConfig())[0], batch(1, 0, severalBlocks))
	killIdle(s)
	c = c.AfterQuickRestart()
	hooks := &hookFS{FS: c}
	hooks.set(func(op, name string) {
		if op == "sync" && name == firstSegment {
			hooks.set(func(_, _ string) {})
			c.FailFlush(vfs.FailedFlush{Loses: losesBlock(firstSegment, vfs.BlockSize), Evicts: true})
		}
	})
	o := alwaysOptions(c)
	o.FS = hooks
	s = openStore(t, o)
	if got := values(t, openLog(t, s, alwaysConfig()), 0); len(got) != 1 || s.MayHaveLostWrites() {
		t.Errorf("got %d records and lost writes = %t, want 1 and no loss", len(got), s.MayHaveLostWrites())
	}
}

func TestFailedSyncOfTheMetadataLeavesNoCleanMarker(t *testing.T) {
	c := vfs.NewCrash("/data")
	stop(t, openStore(t, alwaysOptions(c)))
	failCalls(c, "sync "+metadataLog.String(), syscall.ENOSPC)
	o := alwaysOptions(c)
	o.Topics = func(s *Store) ([]Topic, error) {
		config := alwaysConfig()
		config.Strict = true
		l, err := s.Open(metadataLog, otherID, config)
		must(t, err)
		return nil, l.Wait(t.Context(), appendBatch(t, l, batch(1, 0, "change")).NextOffset)
	}
	if _, err := Open(o, nop, nil); !errors.Is(err, ErrSync) || vfs.Exists(c, "/data/"+cleanFile) {
		t.Errorf("got %v and a marker = %t, want %v and none", err, vfs.Exists(c, "/data/"+cleanFile), ErrSync)
	}
}

func TestLogWhoseSyncsKeepFailingGoesOfflineAlone(t *testing.T) {
	const partitions = 4
	for _, cause := range []error{errInjected, syscall.ENOSPC} {
		c := killedWithManyCopies(t, partitions)
		failCalls(c, "sync orders-1/", cause)
		s := openStore(t, alwaysOptions(c))
		wantOfflineLogs(t, s, "after the start", 1)
		for i, l := range openTopicOf(t, s, limitedLedger(), "orders", partitions, alwaysConfig()) {
			if i != 1 {
				commitAll(t, []*Log{l}, "third")
			} else if _, err := l.Epochs(); !errors.Is(err, cause) {
				t.Errorf("got %v from the failing log, want %v", err, cause)
			}
		}
		must(t, s.Healthy()) // a restart would not help
		stop(t, s)
		if ends := endsAfterPowerCut(t, c, partitions); !slices.Equal(ends, []int64{3, 2, 3, 3}) {
			t.Errorf("got the ends %v, want 2 for the failing log and 3 for the others", ends)
		}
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
		drainBuffers(t, s)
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
