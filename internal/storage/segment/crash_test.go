package segment

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// workload records what was attempted and acknowledged before a crash.
type workload struct {
	flush   storage.Flush
	tried   int   // attempted batches; batch i has one record with offset and sequence i
	acked   int64 // end of the acknowledged records
	start   int64 // last acknowledged DeleteRecords offset
	asked   int64 // last attempted DeleteRecords offset
	deleted bool  // the other topic's deletion was acknowledged
	stops   int   // completed clean shutdowns
}

const producerID = 77

var (
	other   = kafka.TopicPartition{Topic: "other", Partition: 3}
	otherID = kafka.TopicID{7}
)

// numbered returns batch i, padded so that some batches span two sectors.
func numbered(i int) record.Batch {
	long := record.Header{Key: "padding", Value: bytes.Repeat([]byte{0xaa}, 60)}
	return record.NewBuilder(record.None).Producer(producerID, 1, int32(i)).Add(noon.UnixMilli()+int64(i), nil, fmt.Appendf(nil, "value %d", i), long).Batch()
}

func (d *workload) config() storage.Config {
	c := defaultConfig()
	c.Flush, c.SegmentBytes, c.IndexIntervalBytes = d.flush, 650, 200
	return c
}

// run appends, rolls, checkpoints, deletes and restarts until the file system crashes.
func (d *workload) run(c *vfs.Crash) {
	for part := range 3 {
		s, err := Open(testOptions(c, "/data"), zap.NewNop(), nil)
		if err != nil {
			return
		}
		if err := d.runPhase(s, part); err != nil {
			kill(s)
			return
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if part == 1 { // the other phases end with a clean shutdown
			kill(s)
			continue
		}
		if s.Run(ctx) != nil {
			return
		}
		d.stops++
	}
}

func (d *workload) runPhase(s *Store, part int) error {
	l, err := s.Open(orders, ordersID, d.config())
	if err != nil {
		return err
	}
	for i := range 8 {
		if err := d.append(l); err != nil {
			return err
		}
		if i == 3 {
			s.commitDirty()
			if err := s.checkpoint(); err != nil {
				return err
			}
		}
	}
	switch part {
	case 0:
		side, err := s.Open(other, otherID, d.config())
		if err != nil {
			return err
		}
		if _, err := side.Append(batch(1, 0, "side"), noon); err != nil {
			return err
		}
		return d.deleteRecords(l, 2) // within the first segment
	case 1:
		if err := d.deleteRecords(l, 7); err != nil {
			return err
		}
		if err := s.Delete(other, otherID); err != nil {
			return err
		}
		d.deleted = true
		s.work.Wait()
	}
	return nil
}

func (d *workload) deleteRecords(l storage.Log, offset int64) error {
	d.asked = offset
	_, err := l.DeleteRecords(context.Background(), offset)
	if err == nil {
		d.start = offset
	}
	return err
}

func (d *workload) append(l storage.Log) error {
	b := numbered(d.tried)
	d.tried++
	a, err := l.Append(b, noon)
	if err != nil {
		return err
	}
	if err := l.Wait(context.Background(), a.NextOffset); err != nil {
		return err
	}
	if a.BaseOffset != int64(d.tried-1) || a.Duplicate {
		return fmt.Errorf("record %d got offset %d", d.tried-1, a.BaseOffset)
	}
	d.acked = a.NextOffset
	return nil
}

// check compares the recovered state with the workload. A power failure may lose
// acknowledged records, except under FlushAlways.
func (d *workload) check(t *testing.T, c *vfs.Crash, power bool) {
	t.Helper()
	lost := power && d.flush != storage.FlushAlways
	s, err := Open(testOptions(c, "/data"), zap.NewNop(), nil)
	if err != nil {
		t.Fatalf("open after the crash: %v\n%v", err, c.Calls())
	}
	l := openLog(t, s, d.config())
	o := l.Offsets()
	if !lost && (o.End < d.acked || o.Start < d.start || o.Start > d.asked) || o.End > int64(d.tried) {
		t.Fatalf("offsets %+v contradict workload %+v", o, d)
	}
	if o.HighWatermark != o.End || o.Epoch != s.Epoch() {
		t.Errorf("offsets %+v, epoch %d", o, s.Epoch())
	}
	d.checkRecords(t, l, o)
	d.checkRetries(t, l, o, lost)
	for _, p := range s.Partitions() {
		if p.TopicPartition == other && d.deleted && !power {
			t.Error("a deleted topic reappeared")
		}
		if p.TopicPartition != other {
			continue
		}
		side, err := s.Open(other, otherID, d.config())
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range valuesAt(t, side, side.Offsets().Start) {
			if v != "side" {
				t.Errorf("the other topic holds %q", v)
			}
		}
	}
	want := maps.Collect(valuesAt(t, l, l.Offsets().Start))
	stop(t, s)

	s = openStore(t, testOptions(c, "/data"))
	l = openLog(t, s, d.config())
	if diff := cmp.Diff(want, maps.Collect(valuesAt(t, l, l.Offsets().Start))); diff != "" {
		t.Errorf("after a clean restart: %s", diff)
	}
	stop(t, s)
	if _, err := Verify(c, "/data", func(f Finding) { t.Errorf("verify: %s", f) }); err != nil {
		t.Error(err)
	}
}

// checkRecords verifies that the log holds the attempted records once each, in order.
// A power failure takes only a tail, so there is no hole.
func (d *workload) checkRecords(t *testing.T, l *Log, o storage.Offsets) {
	t.Helper()
	next := o.Start
	for offset, v := range valuesAt(t, l, o.Start) {
		if want := fmt.Sprintf("value %d", offset); v != want || offset != next {
			t.Fatalf("offset %d: got %q, want record %d", offset, v, next)
		}
		next = offset + 1
	}
	if next != o.End {
		t.Fatalf("read up to offset %d, want %d", next, o.End)
	}
}

// checkRetries resends the last batches. Stored ones must be detected as duplicates, and
// lost ones appended.
func (d *workload) checkRetries(t *testing.T, l *Log, o storage.Offsets, lost bool) {
	t.Helper()
	if lost {
		return // the producer would reset its sequence
	}
	for i := max(0, int(o.End)-producer.RetainedBatches); i < d.tried; i++ {
		a, err := l.Append(numbered(i), noon)
		if err != nil {
			t.Fatalf("retry of %d: %v", i, err)
		}
		if there := int64(i) < o.End; a.Duplicate != there || a.BaseOffset != int64(i) {
			t.Errorf("retry of %d: %+v, the log ended at %d", i, a, o.End)
		}
		if err := l.Wait(context.Background(), a.NextOffset); err != nil {
			t.Fatal(err)
		}
	}
}

var flushModes = map[string]storage.Flush{"os": storage.FlushOS, "interval": storage.FlushInterval, "always": storage.FlushAlways}

// Crashes at every mutating call, and partway through writes, then checks recovery after
// a kill and after power failures.
func TestCrashAtEveryCall(t *testing.T) {
	soak.NeverRaced(t)
	for name, flush := range flushModes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			whole := vfs.NewCrash("/data")
			d := &workload{flush: flush}
			d.run(whole)
			if d.stops != 2 || d.acked != 24 {
				t.Fatalf("workload did not finish: %+v", d)
			}
			for i, call := range whole.Calls() {
				seeds := uint64(2)
				if strings.HasPrefix(call, "sync ") && strings.HasSuffix(call, logSuffix) {
					seeds = soak.Runs(6, 120) // more seeds, since batches can tear here
				}
				crashAt(t, flush, i+1, 0, seeds)
				if strings.HasPrefix(call, "write") {
					crashAt(t, flush, i+1, 30, seeds)
					crashAt(t, flush, i+1, 1<<20, seeds)
				}
			}
		})
	}
}

func crashAt(t *testing.T, flush storage.Flush, call, keep int, seeds uint64) {
	t.Helper()
	c := vfs.NewCrash("/data")
	c.CutAt(call, keep)
	d := &workload{flush: flush}
	d.run(c)
	what := fmt.Sprintf("call %d keep %d", call, keep)
	ok := t.Run(what+" kill", func(t *testing.T) { d.check(t, c.AfterKill(), false) })
	for seed := range seeds {
		ok = t.Run(fmt.Sprintf("%s power %d", what, seed), func(t *testing.T) {
			d.check(t, c.AfterPowerCut(seed*uint64(call)), true)
		}) && ok
	}
	if !ok {
		calls := c.Calls()
		t.Fatalf("%s: the last calls were %q", what, calls[max(0, len(calls)-8):])
	}
}

// Crashes at every call of the recovery from a torn write.
func TestCrashDuringRecovery(t *testing.T) {
	torn := func() (*vfs.Crash, *workload) {
		c := vfs.NewCrash("/data")
		c.CutAt(60, 40)
		d := &workload{flush: storage.FlushAlways}
		d.run(c)
		return c.AfterPowerCut(5), d
	}
	c, d := torn()
	d.check(t, c, true)
	for call := 1; call <= len(c.Calls()); call++ {
		c, d := torn()
		c.CutAt(call, 20)
		again := *d
		if s, err := Open(testOptions(c, "/data"), zap.NewNop(), nil); err == nil {
			if l, err := s.Open(orders, ordersID, d.config()); err == nil {
				l.Offsets()
			}
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			s.Run(ctx)
		}
		again.check(t, c.AfterKill(), true)
	}
}
