package archive

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/fault"
)

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRepeatedCheckpointChangesNothing(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		earlier := f.pending()
		f.checkpoint(sized(2))
		objects := f.objects.Names("")
		must(t, f.log.Checkpoint(t.Context(), earlier))
		equal(t, "objects", f.objects.Names(""), objects)
	})
}

// ErrCorrupt would make the owner drop its intact local copy.
func TestOvertakenCheckpointFailsWithoutReportingDamage(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.append(sized(1))
		f.publishes.SetFault(fault.Fault{Delay: time.Second})
		first, done := f.pending(), make(chan error)
		go func() { done <- f.log.Checkpoint(t.Context(), first) }()
		synctest.Wait()
		f.append(sized(2))
		if err := f.log.Checkpoint(t.Context(), f.pending()); err == nil || IsDamage(err) {
			t.Errorf("got %v, want an error that is not damage", err)
		}
		must(t, <-done)
		f.checkpoint()
		f.sameBatches(f.readAll(), f.batches)
	})
}

func TestReopenedEpochWritesLaterNames(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		f.epoch--
		f.restart()
		f.checkpoint(sized(2))
		f.restart()
		f.sameBatches(f.readAll(), f.batches)
	})
}

// The published manifest may be either one, so the log cannot build on its own.
func TestLogStopsAfterAPublishWithUnknownOutcome(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), sized(2))
		f.publishes.SetFault(fault.Fault{Outcome: fault.LoseReply})
		if _, err := f.log.DeleteRecords(t.Context(), 1); err == nil {
			t.Fatal("DeleteRecords succeeded")
		}
		synctest.Wait()
		f.publishes.SetHook(nil)
		objects := f.objects.Names("")

		f.append(sized(3))
		wantError(t, "new checkpoint", f.log.Checkpoint(t.Context(), f.pending()), errClosed)
		_, _, err := f.log.prepare(t.Context(), nil, func(*manifest) error { return nil })
		wantError(t, "update that was already waiting", err, errClosed)
		equal(t, "objects", f.objects.Names(""), objects)
		f.restart()
		equal(t, "start", f.log.State().Start, 1)
	})
}

func TestStartStaysWithinTheLog(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), sized(2), sized(3))
		for _, offset := range []int64{2, 1} {
			start, err := f.log.DeleteRecords(t.Context(), offset)
			must(t, err)
			equal(t, "start", start, 2)
		}
		_, err := f.log.DeleteRecords(t.Context(), 4)
		equal(t, "beyond the end", kafka.CodeOf(err), kafka.OffsetOutOfRange)
	})
}

func TestCleanerCannotUseAnOutdatedState(t *testing.T) {
	for name, outdate := range map[string]func(*fixture){
		"merged":              func(f *fixture) { f.checkpoint(sized(1)) },
		"closed":              func(f *fixture) { f.log.Close() },
		"compaction disabled": func(f *fixture) { f.configure(func(c *storage.Config) { c.Compact = false }) },
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.configure(func(c *storage.Config) { c.Compact = true })
			for range mergeWidth - 1 {
				f.checkpoint(sized(1))
			}
			c := cleanable{f.log}
			state, err := c.State(t.Context(), time.Now())
			must(t, err)
			outdate(f)
			// The merged segment shares its base with the first and its end with the last.
			for _, s := range []compact.Segment{state.Segments[0], {Base: f.end - 1, Next: f.end}} {
				_, err := c.Aborted(t.Context(), s)
				wantError(t, name, err, compact.ErrStale)
			}
		})
	}
}

// A merge that began before a compaction would bring the removed records back.
func TestReplacedSegmentCannotBeReplacedAgain(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), sized(2))
		old := f.segments()
		content := func(batches []record.Batch) compact.Content {
			return func(write func(record.Batch) error) (_ []storage.AbortedTxn, err error) {
				for _, b := range batches {
					err = errors.Join(err, write(b))
				}
				return nil, err
			}
		}
		must(t, f.log.replace(t.Context(), old, byCompaction, content(f.batches[1:])))
		wantError(t, "second replacement", f.log.replace(t.Context(), old, byMerge, content(f.batches)), compact.ErrStale)
		sleep(2 * garbageDelay)
		wantError(t, "merge of the deleted object", f.log.mergeRun(old), compact.ErrStale)
		f.sameBatches(f.readAll(), f.batches[1:])
	})
}

func TestSegmentRejectsBatchesOutOfOrder(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		pair := func(base int64) record.Batch {
			b := record.NewBuilder(record.None).Add(1, nil, nil).Add(1, nil, nil).Batch()
			b.Stamp(base, 0)
			return b
		}
		w := f.log.newSegment(10, nil, 0)
		wantError(t, "batch below the segment", w.add(pair(8), 1), ErrCorrupt)
		must(t, w.add(pair(10), 1))
		wantError(t, "overlapping batch", w.add(pair(11), 1), ErrCorrupt)
	})
}

func TestManifestWithAGapIsRejected(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for range 3 {
			f.checkpoint(sized(1))
		}
		m := *f.log.current.Load()
		m.segments = slices.Delete(slices.Clone(m.segments), 1, 2)
		_, err := decodeManifest(encode(m.fields))
		wantError(t, "manifest", err, ErrCorrupt)
	})
}

// Each object is intact, but is not the one that the manifest describes.
func TestObjectOfAnotherSegmentIsRejected(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		x, err := f.log.index(t.Context(), f.segments()[0], storage.MissWait)
		must(t, err)
		for name, change := range map[string]func(*segment){
			"other content": func(s *segment) { s.checksum++ },
			"other offsets": func(s *segment) { s.next++ },
		} {
			s := f.segments()[0]
			change(&s)
			_, err := decodeIndex(encode(x.fields), s)
			wantError(t, "index with "+name, err, ErrCorrupt)
			_, err = copyBlock(io.Discard, bytes.NewReader(f.batches[0]), block{size: s.size, next: s.next, checksum: s.checksum})
			wantError(t, "block with "+name, err, ErrCorrupt)
		}
	})
}

// The collector deletes what parses, under the name that it prints.
func TestForeignNamesDoNotParse(t *testing.T) {
	dir := TopicPrefix(kafka.TopicID{7}) + "0/"
	for _, name := range []string{"1-2-a.segment.bak", "01-2-a.segment", "old-copy-a.manifest"} {
		if n, err := ParseName(dir + name); err == nil {
			t.Errorf("%s parses as %s", name, n)
		}
	}
}
