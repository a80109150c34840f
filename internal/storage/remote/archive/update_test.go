package archive

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/object/retry"
)

func TestStateSurvivesTakeover(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), transactional(1, "k", "v"))
		f.restart()
		f.checkpoint(sized(3))
		_, err := f.log.DeleteRecords(t.Context(), 1)
		must(t, err)
		old := f.log
		f.restart()
		equal(t, "state", f.log.State(), State{
			Start: 1, End: 3, Size: f.pending().Size, Producers: f.producers.Snapshot(),
			Epochs: storage.Epochs{{Epoch: 1, Start: 1}, {Epoch: 2, Start: 2}},
		})
		_, err = f.read(0, storage.MissWait)
		equal(t, "read below the start", kafka.CodeOf(err), kafka.OffsetOutOfRange)
		_, err = old.DeleteRecords(t.Context(), 2)
		equal(t, "call on the closed log", kafka.CodeOf(err), kafka.NotLeaderOrFollower)
	})
}

func TestCheckpointRejectsDamagedInput(t *testing.T) {
	for name, damage := range map[string]func(*fixture){
		"first batch missing":  func(f *fixture) { f.batches = f.batches[1:] },
		"middle batch missing": func(f *fixture) { f.batches = slices.Delete(f.batches, 1, 2) },
		"last batch missing":   func(f *fixture) { f.batches = f.batches[:2] },
		"batch repeated":       func(f *fixture) { f.batches = slices.Insert(f.batches, 1, f.batches[0]) },
		"bit flipped":          func(f *fixture) { f.batches[1][65] ^= 1 },
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.append(sized(1), sized(2), sized(3))
			damage(f)
			if err := f.log.Checkpoint(t.Context(), f.pending()); !errors.Is(err, ErrCorrupt) || *f.root.Load() != "" {
				t.Errorf("%s: got error %v and manifest %q, want ErrCorrupt and none", name, err, *f.root.Load())
			}
		})
	}
}

func TestCanceledUpdateStillCompletesItsPublish(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), sized(2))
		f.publishes.SetFault(fault.Fault{Delay: time.Minute})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := f.log.DeleteRecords(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want the context's error", err)
		}
		f.checkpoint(sized(3))
		f.restart()
		f.sameBatches(f.readAll(), f.batches[1:])
	})
}

func TestRetention(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.configure(func(c *storage.Config) { c.RetentionAge = 10 * time.Minute })
		f.checkpoint(timed(1))
		equal(t, "start after a backfill", f.log.State().Start, 0)
		f.checkpoint(timed(-1))
		sleep(5 * time.Minute)
		equal(t, "start after the periodic pass", f.log.State().Start, 1)
		f.checkpoint(sized(1000))
		sleep(6 * time.Minute)
		equal(t, "start once the batch without a timestamp is old", f.log.State().Start, 2)

		f.configure(func(c *storage.Config) { c.RetentionBytes = 2000 })
		for range 3 {
			f.checkpoint(sized(1000))
		}
		equal(t, "start under retention.bytes", f.log.State().Start, 4)

		sleep(12*time.Minute + garbageDelay)
		equal(t, "objects of the expired log", f.objects.Names(""), []string{*f.root.Load()})
		f.restart()
		f.checkpoint(sized(1))
		f.sameBatches(f.readAll(), f.batches[6:])
	})
}

func TestMergeKeepsFewSegmentsOfABurstyLog(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for i := range mergeWidth*mergeWidth + mergeWidth + 1 {
			f.checkpoint(sized(1 << (i % 13)))
		}
		equal(t, "segments", len(f.segments()), 3)
		written := f.objects.Names("")
		sleep(garbageDelay - time.Second)
		equal(t, "objects before the delay", f.objects.Names(""), written)
		f.bucket.CutOff()
		sleep(5 * time.Second)
		f.bucket.Restore()
		sleep(garbageDelay + time.Second)
		equal(t, "objects after the delay", len(f.objects.Names("")), 4)
		f.restart()
		f.sameBatches(f.readAll(), f.batches)
	})
}

func TestPlanMergeRespectsLimits(t *testing.T) {
	for name, tt := range map[string]struct {
		count          int
		size, maxBytes int64
		maxSpan        time.Duration
		want           int
	}{
		"too few":       {15, 10, 1000, time.Hour, 0},
		"enough":        {20, 10, 1000, time.Hour, 16},
		"segment.bytes": {16, 10, 55, time.Hour, 5},
		"segment.ms":    {16, 10, 1000, 2 * time.Minute, 3},
		"nothing fits":  {16, 10, 1000, time.Second, 0},
		"large":         {16, checkpointBytes, maxSegmentBytes, time.Hour, 0},
	} {
		var segments []segment
		for minute := range int64(tt.count) {
			segments = append(segments, segment{size: tt.size, firstWrite: minute * 60_000, lastWrite: minute * 60_000})
		}
		equal(t, name, len(planMerge(segments, 0, tt.maxBytes, tt.maxSpan)), tt.want)
	}
}

func TestMergeDoesNotRestoreDeletedRecords(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.countGets() // slows the merge down
		for range mergeWidth {
			f.checkpoint(sized(1))
		}
		_, err := f.log.DeleteRecords(t.Context(), 3)
		must(t, err)
		sleep(2 * garbageDelay)
		equal(t, "objects", len(f.objects.Names("")), mergeWidth-3+1)
		f.sameBatches(f.readAll(), f.batches[3:])
	})
}

func TestMergeContinuesAfterDamagedSegment(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		f.objects.Corrupt(f.segments()[0].id.name(f.log.id, segmentSuffix), 0)
		for range 2*mergeWidth - 1 {
			f.checkpoint(sized(1))
		}
		equal(t, "segments", len(f.segments()), mergeWidth+1)
	})
}

// Only background calls are spaced out while the store rejects them, and only they are
// repeated for 10 s.
func TestMaintenanceIsBackgroundWork(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(*storage.Config)
		done      func(*manifest) bool
	}{
		"merge":      {func(*storage.Config) {}, func(m *manifest) bool { return len(m.segments) == 1 }},
		"retention":  {func(c *storage.Config) { c.RetentionAge = time.Second }, func(m *manifest) bool { return m.Start == m.End }},
		"compaction": {func(c *storage.Config) { c.Compact = true }, func(m *manifest) bool { return m.progress.FirstDirty == m.End }},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				f.retries = true
				c.configure(&f.config)
				f.restart()
				f.rejectEachUploadFor(10 * time.Second)
				for range mergeWidth {
					f.append(sized(1))
					must(t, f.log.Checkpoint(retry.Background(t.Context()), f.pending()))
				}
				sleep(10 * time.Minute)
				equal(t, "done", c.done(f.log.current.Load()), true)
			})
		})
	}
}

func (f *fixture) rejectEachUploadFor(d time.Duration) {
	var firstAttempts sync.Map
	f.bucket.SetHook(func(c objecttest.Call) fault.Fault {
		if c.Method != objecttest.Put {
			return fault.Fault{}
		}
		if first, _ := firstAttempts.LoadOrStore(c.Name, time.Now()); time.Since(first.(time.Time)) < d {
			return fault.Fault{Outcome: fault.Fail}
		}
		return fault.Fault{}
	})
}

func TestReadOfDeletedSegmentIsRepeated(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		f.bucket.SetHook(func(c objecttest.Call) fault.Fault {
			if c.Method == objecttest.Get && strings.HasSuffix(c.Name, segmentSuffix) {
				_, err := f.log.DeleteRecords(t.Context(), 1)
				must(t, err)
				return fault.Fault{Delay: 2 * garbageDelay}
			}
			return fault.Fault{}
		})
		_, err := f.read(0, storage.MissWait)
		equal(t, "error", kafka.CodeOf(err), kafka.OffsetOutOfRange)
	})
}

func TestCheckpointLimits(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*storage.Config)
		bytes  int64
		age    time.Duration
	}{
		"defaults":   {func(*storage.Config) {}, 64 << 20, time.Minute},
		"segments":   {func(c *storage.Config) { c.SegmentBytes, c.SegmentAge = 2<<20, 5*time.Second }, 2 << 20, 5 * time.Second},
		"retention":  {func(c *storage.Config) { c.RetentionBytes, c.RetentionAge = 0, 0 }, 1 << 20, time.Second},
		"compaction": {func(c *storage.Config) { c.Compact, c.Compaction.MaxLag = true, 3*time.Second }, 64 << 20, 3 * time.Second},
	} {
		c := storage.Config{SegmentBytes: 1 << 30, SegmentAge: -1, RetentionAge: -1, RetentionBytes: -1}
		tt.change(&c)
		if bytes, age := CheckpointLimits(c, time.Minute); bytes != tt.bytes || age != tt.age {
			t.Errorf("%s: got %d bytes and %v, want %d and %v", name, bytes, age, tt.bytes, tt.age)
		}
	}
}

func TestLongDiscardQueueIsDrainedEarly(t *testing.T) {
	var q discardQueue
	now := time.Now()
	for range maxDiscarded + 1 {
		q.push("name", now.Add(time.Hour))
	}
	equal(t, "queued", q.len(), maxDiscarded)
	for ok := true; ok; {
		_, ok = q.pop(now)
	}
	equal(t, "left", q.len(), maxDiscarded/2)
}
