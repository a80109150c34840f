package segment

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

var (
	errDisk     = errors.New("injected I/O error")
	metadataLog = kafka.TopicPartition{Topic: "__kaasd_metadata"}
	txnLog      = kafka.TopicPartition{Topic: "__kaasd_transactions"}
)

// failCall fails the call with index n from now on, and all later ones if lasting is set.
func failCall(c *vfs.Crash, n int, lasting bool) {
	c.Fail(func(string) error {
		n--
		if n == -1 || (lasting && n < 0) {
			return errDisk
		}
		return nil
	})
}

// terminate is stop for a store that may have failed.
func terminate(s *Store) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.Run(ctx)
}

// killIdle is kill for a store whose committers may still be running.
func killIdle(s *Store) {
	s.work.Wait()
	kill(s)
}

// diskLoad says what is written to a failing disk.
type diskLoad struct {
	flush storage.Flush
	logs  []kafka.TopicPartition
	large bool // the active segment is large enough for a shutdown to save its index
}

// diskFault says how a disk fails, and what follows.
type diskFault struct {
	lasting    bool // until the restart, so that the store cannot note the failure
	killed     bool // otherwise the failed store is shut down
	remounted  bool // the restart does not find the page cache
	cleanAtCut bool // the restarted store is shut down before the power cut
}

// ackedBatch is a batch of one record, whose producer has written no other.
type ackedBatch struct {
	batch  record.Batch
	value  string
	synced bool
}

// diskRun runs a diskLoad, and remembers what was acknowledged. Like clients, it continues after errors.
type diskRun struct {
	diskLoad
	t       *testing.T
	fs      *vfs.Crash
	batches int64
	acked   map[kafka.TopicPartition][]ackedBatch
	start   map[kafka.TopicPartition]int64
}

const trimmedRecords = 3

func newDiskRun(t *testing.T, load diskLoad) *diskRun {
	return &diskRun{
		diskLoad: load, t: t, fs: vfs.NewCrash("/data"),
		acked: map[kafka.TopicPartition][]ackedBatch{}, start: map[kafka.TopicPartition]int64{},
	}
}

func (d *diskRun) options() Options {
	o := testOptions(d.fs, "/data")
	o.BootID = "same"
	o.FlushAlways = d.flush == storage.FlushAlways
	o.FlushInterval = time.Millisecond // one phase, so that the topics share a group
	return o
}

func (d *diskRun) log(s *Store, tp kafka.TopicPartition) storage.Log {
	c := defaultConfig()
	c.Flush = d.flush
	c.IndexIntervalBytes = 1
	if !d.large {
		c.SegmentBytes = 4000 // three batches
	}
	if tp == metadataLog {
		c.Strict = true
		c.Flush = storage.FlushAlways
	}
	l, err := s.Open(tp, ordersID, c)
	must(d.t, err)
	return l
}

// write appends a batch to each log. It covers a whole page, which no other append writes again.
func (d *diskRun) write(s *Store) (failed error) {
	for _, tp := range d.logs {
		size := 2 * vfs.SectorSize
		if d.large && d.batches == 0 {
			size = minSavedIndexBytes
		}
		d.batches++
		value := fmt.Sprint(d.batches, strings.Repeat("x", size))
		b := record.NewBuilder(record.None).Producer(d.batches, 0, 0).Add(noon.UnixMilli()+d.batches, nil, []byte(value)).Batch()
		l := d.log(s, tp)
		a, err := l.Append(b, noon)
		if err == nil {
			err = l.Wait(d.t.Context(), a.NextOffset)
		}
		if err == nil {
			d.acked[tp] = append(d.acked[tp], ackedBatch{b, value, d.flush == storage.FlushAlways || tp == metadataLog})
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// syncAndTrim syncs each log, and deletes its first segment.
func (d *diskRun) syncAndTrim(s *Store) (failed error) {
	for _, tp := range d.logs {
		l := d.log(s, tp)
		if err := l.Sync(d.t.Context()); err != nil {
			failed = err
			continue
		}
		for i := range d.acked[tp] {
			d.acked[tp][i].synced = true
		}
		if l.Offsets().End < 2*trimmedRecords {
			continue
		}
		start, err := l.DeleteRecords(d.t.Context(), trimmedRecords)
		d.start[tp] = max(d.start[tp], start)
		failed = errors.Join(failed, err)
	}
	return failed
}

// run starts a store three times: on a new directory, after a kill, and after a shutdown. It returns
// the first one that has a log offline, or nil.
func (d *diskRun) run() *Store {
	for _, end := range []func(*Store){killIdle, terminate, killIdle} {
		s, err := Open(d.options(), nop, nil)
		if err != nil {
			return nil
		}
		_ = d.write(s)
		s.commitDirty()
		s.releaseWAL()
		s.tryCheckpoint()
		_ = d.write(s)
		s.commitDirty()
		if d.batches > int64(4*len(d.logs)) {
			_ = d.syncAndTrim(s)
		}
		if s.Healthy() != nil {
			return s
		}
		end(s)
		if s.Healthy() != nil {
			return nil
		}
	}
	return nil
}

// forgetLost accepts the loss of unsynced batches, if the store reports it.
func (d *diskRun) forgetLost(s *Store) {
	reported := s.MayHaveLostWrites()
	for _, tp := range d.logs {
		end := d.log(s, tp).Offsets().End
		d.acked[tp] = slices.DeleteFunc(d.acked[tp], func(a ackedBatch) bool {
			return reported && !a.synced && a.batch.BaseOffset() >= end
		})
	}
}

// check finds each acknowledged batch by its offset, time, leader epoch and producer.
func (d *diskRun) check(s *Store, tp kafka.TopicPartition) {
	t, l := d.t, d.log(s, tp)
	epochs, err := l.Epochs()
	must(t, err)
	start := l.Offsets().Start
	if start != d.start[tp] {
		t.Fatalf("%s starts at %d, want %d", tp, start, d.start[tp])
	}
	stored := maps.Collect(valuesAt(t, l, start))
	for _, a := range d.acked[tp] {
		offset := a.batch.BaseOffset()
		if offset < start {
			continue
		}
		if stored[offset] != a.value {
			t.Fatalf("%s, offset %d: got %.8q, want %.8q", tp, offset, stored[offset], a.value)
		}
		if got, err := l.OffsetFor(t.Context(), a.batch.MaxTimestamp()); err != nil || got.Offset != offset {
			t.Errorf("%s: the time of offset %d leads to %+v, %v", tp, offset, got, err)
		}
		if got := epochs.TruncateStart(offset)[0].Epoch; got != a.batch.LeaderEpoch() {
			t.Errorf("%s, offset %d: got leader epoch %d, want %d", tp, offset, got, a.batch.LeaderEpoch())
		}
		if got := appendBatch(t, l, a.batch); !got.Duplicate {
			t.Errorf("%s: a retry of offset %d got %+v, want a duplicate", tp, offset, got)
		}
	}
}

func (d *diskRun) failAt(call int, fault diskFault) {
	t := d.t
	failCall(d.fs, call, fault.lasting)
	switch s := d.run(); {
	case s == nil:
	case fault.killed:
		killIdle(s)
	default:
		terminate(s)
	}
	d.fs.Fail(nil)
	if fault.remounted {
		d.fs = d.fs.AfterRemount()
	}

	s := openStore(t, d.options())
	if fault.remounted {
		d.forgetLost(s)
	}
	must(t, d.write(s))
	must(t, d.syncAndTrim(s))
	if fault.cleanAtCut {
		stop(t, s)
	} else {
		killIdle(s)
	}

	d.fs = d.fs.AfterPowerCut(uint64(call % 3 * call))
	killIdle(openStore(t, d.options())) // it replays the WAL
	if got := findings(t, d.options()); got != nil {
		t.Errorf("findings = %q, want none", got)
	}
	s = openStore(t, d.options())
	defer killIdle(s)
	for _, tp := range d.logs {
		d.check(s, tp)
	}
}

// Fails each call in turn, restarts, writes more, and cuts the power. Outside the soak, the kinds
// of fault take turns, and only the syncs of segments get several.
func TestDiskFailsLikeLinux(t *testing.T) {
	soak.NeverRaced(t)
	loads := map[string]diskLoad{
		"always":   {flush: storage.FlushAlways, logs: []kafka.TopicPartition{orders, metadataLog}},
		"interval": {flush: storage.FlushInterval, logs: []kafka.TopicPartition{orders, other, groupLog}},
		"os":       {flush: storage.FlushOS, logs: []kafka.TopicPartition{txnLog}},
		"large":    {flush: storage.FlushInterval, logs: []kafka.TopicPartition{orders}, large: true},
	}
	for name, load := range loads {
		if soak.On && !load.large {
			load.logs = []kafka.TopicPartition{orders, other, metadataLog, groupLog, txnLog}
		}
		whole := newDiskRun(t, load)
		whole.run()
		if got := whole.start[load.logs[0]]; got != trimmedRecords {
			t.Fatalf("%s: the load did not finish: its log starts at %d", name, got)
		}
		for i, call := range whole.fs.Calls() {
			kinds := 1
			switch {
			case soak.On:
				kinds = 16
			case load.large && !strings.HasPrefix(call, "sync orders-0/0"):
				kinds = 0
			case !load.large && strings.HasSuffix(call, logSuffix):
				kinds = 4
			}
			for kind := range kinds {
				bits := i + 5*kind
				fault := diskFault{lasting: bits&1 != 0, killed: bits&2 != 0, remounted: bits&4 != 0, cleanAtCut: bits&8 != 0}
				t.Run(fmt.Sprintf("%s/%d %s %+v", name, i, call, fault), func(t *testing.T) {
					newDiskRun(t, load).failAt(i, fault)
				})
			}
		}
	}
}

// The pass writes cleaned segments, abort indexes and the cleaner's checkpoint.
func TestDiskFailsLikeLinuxDuringCompaction(t *testing.T) {
	soak.NeverRaced(t)
	whole := dirtyModel(t)
	first := len(whole.fs.Calls())
	whole.clean(time.Hour)
	for i, call := range whole.fs.Calls()[first:] {
		if !soak.On && !strings.HasPrefix(call, "sync") {
			continue
		}
		t.Run(fmt.Sprint(i, " ", call), func(t *testing.T) {
			m := dirtyModel(t)
			failCall(m.fs, i, false)
			m.clean(time.Hour)
			m.fs.Fail(nil)
			killIdle(m.store)
			m.start(m.fs)
			m.send(-1, "ah")
			must(t, m.log.Sync(t.Context()))
			m.start(m.fs.AfterPowerCut(0))
			m.check()
			m.verify()
			m.checkConverges()
		})
	}
}

// The repair of a bad block writes a .cut file and a placeholder, both for offsets that count as synced.
func TestDiskFailsLikeLinuxDuringRepair(t *testing.T) {
	soak.NeverRaced(t)
	for call, done := 0, false; !done; call++ {
		o, fs, tail := badBlock(t)
		failCall(fs, call, false)
		if s, err := Open(o, nop, nil); err == nil {
			kill(s)
		}
		done = len(fs.Calls()) < call
		fs.Fail(nil)
		for seed := range uint64(8) {
			wantTailKept(t, fs.AfterPowerCut(seed), tail)
		}
		s := openStore(t, o)
		c := defaultConfig()
		c.SegmentBytes = 100 // an append to the placeholder's page would write that again
		l := openLog(t, s, c)
		a := appendBatch(t, l, batch(1, 0, "later"))
		must(t, l.Sync(t.Context()))
		killIdle(s)
		o.FS = fs.AfterPowerCut(0)
		wantTailKept(t, o.FS, tail)
		s = openStore(t, o)
		got := maps.Collect(valuesAt(t, openLog(t, s, c), 0))
		if len(got) != 3 || got[a.BaseOffset] != "later" || !s.MayHaveLostWrites() {
			t.Fatalf("call %d: got %v and lost writes = %t, want three records and true", call, got, s.MayHaveLostWrites())
		}
	}
}
