package segment

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// The logs of these tests have six segments of one record each. Record i is written i hours after noon.
const sixSegments = 6

func hour(i int64) time.Time { return noon.Add(time.Duration(i) * time.Hour) }

// deletion removes the first four segments of a log.
type deletion struct {
	tp     kafka.TopicPartition
	size   int // of each record
	delete func(*testing.T, *vfs.Crash, *Log)
}

func expireFour(t *testing.T, _ *vfs.Crash, l *Log) {
	cfg := *l.cfg.Load()
	cfg.RetentionAge = time.Minute
	l.Configure(cfg)
	l.retain(t.Context(), hour(4))
}

func deleteFour(t *testing.T, _ *vfs.Crash, l *Log) { _, _ = l.DeleteRecords(t.Context(), 4) }

var deletions = map[string]deletion{
	"retention":     {orders, 10, expireFour},
	"remover":       {orders, minPacedBytes / 4, expireFour},
	"DeleteRecords": {orders, 10, deleteFour},
	"group log":     {groupLog, 10, deleteFour},
	"metadata log":  {kafka.TopicPartition{Topic: "__kaasd_metadata"}, 10, deleteFour},
	"full disk": {orders, 10, func(t *testing.T, c *vfs.Crash, l *Log) {
		failCalls(c, "write", vfs.ErrFull)
		expireFour(t, c, l)
		c.Fail(nil)
	}},
}

func (d deletion) open(t *testing.T, s *Store) *Log {
	cfg := alwaysConfig()
	cfg.SegmentBytes = int64(d.size) + 100
	cfg.Strict = s.strict(d.tp)
	l, err := s.Open(d.tp, ordersID, cfg)
	must(t, err)
	return l.(*Log)
}

// fill writes and syncs the log. The checkpoint has the given number of its records.
func (d deletion) fill(t *testing.T, checkpointed int64) (*vfs.Crash, *Log) {
	c := vfs.NewCrash("/data")
	l := d.open(t, openStore(t, withoutWAL(testOptions(c, "/data"))))
	for i := range int64(sixSegments) {
		appendBatch(t, l, batch(1, hour(i).UnixMilli(), strings.Repeat("x", d.size)))
		must(t, l.Sync(t.Context()))
		if i+1 == checkpointed {
			must(t, l.store.checkpoint())
		}
	}
	l.store.work.Wait()
	return c, l
}

// wantNoLoss recovers the log, and wants no alarm, no gap, no file of a deleted segment, and the last two records.
func (d deletion) wantNoLoss(t *testing.T, o Options) (start int64) {
	t.Helper()
	s := openStore(t, o)
	l := d.open(t, s)
	must(t, l.ready())
	start = l.Offsets().Start
	offsets := slices.Sorted(maps.Keys(maps.Collect(valuesAt(t, l, start))))
	if start > 4 || int64(len(offsets)) != sixSegments-start {
		t.Errorf("got the start %d and the offsets %v, want all from at most 4 on", start, offsets)
	}
	if testutil.ToFloat64(s.metrics.lostToDamage) != 0 {
		t.Error("got a report of lost records")
	}
	names, err := o.FS.ReadDir(l.dir())
	must(t, err)
	for _, name := range names {
		if base, ok := parseBase(name, logSuffix); ok && base < l.segments()[0].base {
			t.Errorf("%s is left", name)
		}
	}
	stop(t, s)
	wantVerified(t, o.FS)
	return start
}

func wantVerified(t *testing.T, fsys vfs.FS) {
	t.Helper()
	_, err := Verify(fsys, "/data", func(f Finding) { t.Errorf("verify: %s", f) })
	must(t, err)
}

func TestPowerCutAtEveryCallOfDeletionLeavesNoGap(t *testing.T) {
	soak.NeverRaced(t)
	for name, d := range deletions {
		for _, checkpointed := range []int64{0, 1, sixSegments} {
			t.Run(fmt.Sprintf("%s, %d checkpointed", name, checkpointed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					for call, finished := 1, false; !finished; call++ {
						c, l := d.fill(t, checkpointed)
						before := len(c.Calls())
						c.CutAt(before+call, 0)
						d.delete(t, c, l)
						l.store.work.Wait()
						finished = len(c.Calls()) < before+call
						if got := len(l.segments()); finished && got != 2 {
							t.Fatalf("got %d segments after the deletion, want 2", got)
						}
						for seed := range soak.Runs(uint64(2), 20) {
							d.wantNoLoss(t, testOptions(c.AfterPowerCut(seed+uint64(call)*100), "/data"))
							failWithCalls(t, c)
						}
					}
				})
			})
		}
	}
}

// The first start finds a start offset that is not durable yet, and finishes the deletion.
func TestPowerCutAfterRecoveryOfDeletionLeavesNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deletions["retention"]
		killed, l := d.fill(t, sixSegments)
		failCalls(killed, "syncdir", vfs.ErrCut)
		d.delete(t, killed, l)
		for call, finished := 1, false; !finished; call++ {
			c := killed.AfterQuickRestart()
			c.CutAt(call, 0)
			if s, err := Open(withoutWAL(testOptions(c, "/data")), nop, nil); err == nil {
				killIdle(s)
			}
			finished = len(c.Calls()) < call
			for seed := range uint64(8) {
				d.wantNoLoss(t, testOptions(c.AfterPowerCut(seed+uint64(call)*100), "/data"))
				failWithCalls(t, c)
			}
		}
	})
}

// In a directory of 0.13.0, only the checkpoint has the start offset.
func TestSegmentBelowCheckpointedStartLeavesNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deletions["retention"]
		c, l := d.fill(t, sixSegments)
		expired, err := vfs.ReadFile(c, firstSegment, 1<<20)
		must(t, err)
		d.delete(t, c, l)
		stop(t, l.store)
		must(t, c.Remove(path.Join(l.dir(), startFile)))
		must(t, vfs.WriteFile(c, firstSegment, expired))
		wantVerified(t, c)
		if start := d.wantNoLoss(t, testOptions(c, "/data")); start != 4 {
			t.Errorf("got the start %d, want 4", start)
		}
	})
}

// The checkpoint of the shutdown lists segments whose deletion has been postponed.
func TestSegmentsBelowTheStartAreNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deletions["DeleteRecords"]
		c, l := d.fill(t, sixSegments)
		_, err := l.persistStart(4)
		must(t, err)
		stop(t, l.store)
		d.wantNoLoss(t, testOptions(c, "/data"))
	})
}

// Until the snapshot is written, only the old segments have the producers.
func TestProducersSurvivePowerCutInDeleteRecords(t *testing.T) {
	m, want := expiringModel(t, storage.FlushAlways)
	m.roll()
	syncFiles(t, m.log)
	m.removeSnapshots()
	_, err := m.log.persistStart(-1)
	must(t, err)
	m.start(m.fs.AfterPowerCut(0))
	m.wantProducers("after a power failure", want)
}

// A swap removes the snapshot by which recovery knows that a deletion has begun.
func TestPowerCutInSwapAfterDeletionLeavesNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deletions["retention"]
		for call, finished := 1, false; !finished; call++ {
			c, l := d.fill(t, sixSegments)
			d.delete(t, c, l)
			s := swap{fs: c, dir: l.dir(), base: 4, next: 5}
			cleaned, err := vfs.ReadFile(c, s.logPath(), 1<<20)
			must(t, err)
			must(t, vfs.WriteFile(c, s.swapPath(), cleaned))
			before := len(c.Calls())
			c.CutAt(before+call, 0)
			finished = s.finish() == nil
			for seed := range uint64(30) {
				d.wantNoLoss(t, testOptions(c.AfterPowerCut(seed), "/data"))
				failWithCalls(t, c)
			}
		}
	})
}

func TestDeletionTakesTwoSyncsForAnyNumberOfSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, l := deletions["retention"].fill(t, sixSegments)
		want := []string{"sync orders-0/" + startFile + vfs.TempSuffix, "syncdir orders-0"}
		if diff := cmp.Diff(want, syncCalls(c, func() { expireFour(t, c, l) })); diff != "" {
			t.Error(diff)
		}
	})
}

// Segments 1 and 2 are gone with all their files, and the start offset is stored nowhere. That is what
// retention left in 0.13.0, and also what a loss looks like.
func TestGapIsLossUnlessRetentionCoversIt(t *testing.T) {
	const segmentBytes = 78
	for name, tt := range map[string]struct {
		age      time.Duration // at six hours after noon
		bytes    int64
		unsynced bool // no snapshot shows that the segments were synced
		wantLoss bool
	}{
		"no retention":            {age: -1, bytes: -1, wantLoss: true},
		"nothing has expired":     {age: 7 * time.Hour, bytes: -1, wantLoss: true},
		"the gap has not expired": {age: 270 * time.Minute, bytes: -1, wantLoss: true},
		"the gap has expired":     {age: 150 * time.Minute, bytes: -1},
		"the gap is within bytes": {age: -1, bytes: 3*segmentBytes + 1, wantLoss: true},
		"the gap is beyond bytes": {age: -1, bytes: 3 * segmentBytes},
		"not synced":              {age: time.Minute, bytes: -1, unsynced: true, wantLoss: true},
	} {
		for _, checkpointed := range []int64{0, 1, sixSegments} {
			t.Run(fmt.Sprintf("%s, %d checkpointed", name, checkpointed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(hour(sixSegments)))
					d := deletions["retention"]
					c, l := d.fill(t, checkpointed)
					for _, seg := range l.segments()[1:3] {
						must(t, seg.unlink(c.Remove))
					}
					if tt.unsynced {
						for _, seg := range l.segments()[3:] {
							must(t, c.Rename(l.snapshotPath(seg.base), l.snapshotPath(0)))
						}
					}
					o := withRetention(c.AfterKill(), tt.age, tt.bytes)
					if !tt.wantLoss {
						if start := d.wantNoLoss(t, o); start != 3 {
							t.Errorf("got the start %d, want 3", start)
						}
						return
					}
					s := openStore(t, o)
					defer killIdle(s)
					reported := testutil.ToFloat64(s.metrics.lostToDamage) != 0 || s.MayHaveLostWrites()
					if start := d.open(t, s).Offsets().Start; !reported || start != 0 {
						t.Errorf("got a report = %t and the start %d, want one and 0", reported, start)
					}
				})
			})
		}
	}
}

func TestLossAfterDeletionIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deletions["retention"]
		c, l := d.fill(t, sixSegments)
		l.deleteSegmentsBelow(2)
		must(t, l.segments()[1].unlink(c.Remove))
		s := openStore(t, testOptions(c.AfterKill(), "/data"))
		defer killIdle(s)
		if start := d.open(t, s).Offsets().Start; start != 2 || testutil.ToFloat64(s.metrics.lostToDamage) == 0 {
			t.Errorf("got the start %d, want 2 and a report of the lost segment 3", start)
		}
	})
}

func TestDeletedPartitionDoesNotComeBackWithoutItsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, l := deletions["retention"].fill(t, sixSegments)
		must(t, l.store.Delete(orders, ordersID))
		l.store.work.Wait()
		for seed := range uint64(50) {
			after := c.AfterPowerCut(seed)
			if vfs.Exists(after, firstSegment) && !vfs.Exists(after, path.Join(l.dir(), metadataFile)) {
				t.Fatalf("seed %d: a segment is back without its topic ID", seed)
			}
		}
	})
}

// Producers choose the timestamps, so an older segment can have the newer ones.
func TestUnexpiredRecordsBeforeGapStay(t *testing.T) {
	for _, ts := range []int64{-1, hour(100).UnixMilli()} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(hour(sixSegments)))
			d := deletions["retention"]
			c, l := d.fill(t, sixSegments)
			edit(t, c, firstSegment, func([]byte) []byte { return batch(1, ts, strings.Repeat("x", d.size)) })
			must(t, l.segments()[1].unlink(c.Remove))
			s := openStore(t, withRetention(c.AfterKill(), time.Minute, -1))
			defer killIdle(s)
			if start := d.open(t, s).Offsets().Start; start != 0 {
				t.Errorf("timestamp %d: got the start %d, want 0", ts, start)
			}
		})
	}
}

func withRetention(fsys vfs.FS, age time.Duration, bytes int64) Options {
	o := testOptions(fsys, "/data")
	o.Topics = func(*Store) ([]Topic, error) {
		cfg := &storage.Config{RetentionAge: age, RetentionBytes: bytes}
		return []Topic{{Name: orders.Topic, ID: ordersID, Partitions: 1, Config: cfg}}, nil
	}
	return o
}

// Without a gap, retention decides later. A consumer of a backfill still gets its chance.
func TestRecoveryKeepsExpiredSegmentsWithoutGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(hour(sixSegments)))
		d := deletions["retention"]
		c, _ := d.fill(t, 0)
		if start := d.wantNoLoss(t, withRetention(c.AfterKill(), time.Minute, -1)); start != 0 {
			t.Errorf("got the start %d, want 0", start)
		}
	})
}
