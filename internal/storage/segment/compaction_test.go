package segment

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// wantBatches checks the log and compares its batches with want. Records appear as
// in send, "_" is an empty batch, "+" a commit marker and "-" an abort marker.
func (m *model) wantBatches(want string) {
	m.t.Helper()
	m.check()
	var got []string
	for offset := m.log.Offsets().Start; offset < m.log.Offsets().End; {
		batches, s := readOnce(m.t, m.log, storage.Read{Offset: offset, AtLeast1: true})
		got, offset = append(got, describeBatch(batches[0])), s.Next
	}
	if got := strings.Join(got, " "); got != want {
		m.t.Errorf("batches = %q, want %q", got, want)
	}
}

func describeBatch(b record.Batch) (text string) {
	switch marker, ok := b.Marker(); {
	case marker.Commit:
		return "+"
	case ok:
		return "-"
	case b.Count() == 0:
		return "_"
	}
	for r := range b.Records() {
		if r.Value == nil {
			r.Key = bytes.ToUpper(r.Key)
		}
		text += string(r.Key)
	}
	return text
}

func (m *model) wantUncleanable(want float64) {
	m.t.Helper()
	families, err := m.reg.Gather()
	must(m.t, err)
	got := math.NaN()
	for _, f := range families {
		if f.GetName() == "kaasd_log_cleaner_uncleanable_partitions" {
			got = f.Metric[0].GetGauge().GetValue()
		}
	}
	if got != want {
		m.t.Errorf("uncleanable partitions = %v, want %v", got, want)
	}
}

func TestAbortedOrOpenRecordDoesNotReplaceCommitted(t *testing.T) {
	m := newModel(t)
	m.send(-1, "aab")
	m.send(1, "a")
	m.end(1, false)
	m.roll()
	m.send(3, "bb")
	m.roll()
	m.clean(0)
	m.wantBatches("ab _ - bb") // the empty batch holds the producer's sequence
}

func TestCompactionCountsAsRewrite(t *testing.T) {
	m := newModel(t)
	m.send(-1, "aa")
	m.roll()
	before := m.log.Rewrites()
	m.clean(0)
	if got := m.log.Rewrites(); got <= before {
		t.Errorf("got %d rewrites, want more than %d", got, before)
	}
}

// KAFKA-8351
func TestMarkerStaysWhileItsDataDoes(t *testing.T) {
	m := newModel(t)
	m.config.SegmentBytes = 150 // keeps the data and the marker in different groups
	m.log.Configure(m.config)
	m.send(1, "aa")
	m.end(1, true)
	m.send(-1, "b")
	m.roll()
	m.log.producers.Expire(noon.Add(time.Hour), 0)
	m.checkConverges()
	m.wantBatches("a + b")
	m.config.SegmentBytes = 1000
	m.log.Configure(m.config)
	m.send(-1, "a")
	m.roll()
	m.clean(24 * time.Hour)
	m.wantBatches("+ b a")
	m.clean(time.Hour)
	m.wantBatches("b a")
}

// KAFKA-13727
func TestFullKeyMapLeavesLaterBatchesAlone(t *testing.T) {
	m := newModel(t)
	m.cleaner.KeyMapBytes = 60 // two keys
	m.send(-1, "aabcC")
	m.send(2, "a")
	m.end(2, false)
	m.roll()
	m.clean(0)
	m.start(m.fs.AfterKill())
	m.wantBatches("abcC a -")
	m.checkConverges()
	m.wantBatches("ab -")
}

// KAFKA-8522
func TestTombstoneExpiresInQuietLog(t *testing.T) {
	m := newModel(t)
	m.send(-1, "ab")
	m.send(-1, "A")
	m.roll()
	m.clean(24 * time.Hour)
	stop(t, m.store)
	m.start(m.fs)
	if m.clean(time.Hour - time.Millisecond) {
		t.Error("a pass ran before the delete horizon")
	}
	m.wantBatches("b A")
	m.clean(time.Millisecond)
	m.wantBatches("b _")
}

// KAFKA-20036
func TestIndexPositionsDoNotOverflow(t *testing.T) {
	x, b := newIndex(0), batch(1, 0, "x")
	for i := range int64(6) {
		b.Stamp(i, 0)
		x.add(b, i<<30, 0)
	}
	offsets, times := x.encode()
	if x, err := decodeIndex(0, 6, 6<<30, offsets, times); err != nil || x.position(4) != 1<<30 {
		t.Errorf("got %+v, %v; want the last entry at 1 GiB", x, err)
	}
}

func TestCompactionLags(t *testing.T) {
	m := newModel(t)
	m.config.Compaction = storage.Compaction{MinDirtyRatio: 1, MaxLag: time.Hour}
	m.log.Configure(m.config)
	m.send(-1, "aa")
	m.clean(time.Hour)
	m.wantBatches("aa")
	m.clean(time.Millisecond)
	m.wantBatches("a")

	m.config.Compaction = storage.Compaction{MinLag: time.Hour}
	m.log.Configure(m.config)
	m.send(-1, "a")
	m.roll()
	m.clean(time.Hour - time.Millisecond)
	m.wantBatches("a a")
	m.clean(time.Millisecond)
	m.wantBatches("a")
}

func TestBadBatchStopsOnlyItsLog(t *testing.T) {
	m := newModel(t)
	bad, err := m.store.Open(other, otherID, m.config)
	must(t, err)
	b := batch(1, 0, strings.Repeat("not gzip", 40))
	b[22] |= byte(record.Gzip)
	b.StampAppendTime(0)
	appendBatch(t, bad, b)
	appendBatch(t, bad, b)
	m.send(-1, "aa")
	m.checkConverges()
	m.wantUncleanable(1)
	must(t, m.store.Delete(other, otherID))
	m.clean(0)
	m.wantUncleanable(0)
}

func TestCleanerLeavesDiskReserve(t *testing.T) {
	m := newModel(t)
	m.send(-1, "aa")
	m.roll()
	m.fs.SetFree(0)
	m.clean(0)
	m.wantUncleanable(1)
	if left := filesWithSuffix(t, m.fs, cleanedSuffix); left != nil {
		t.Errorf("a failed pass left %v", left)
	}
	m.fs.SetFree(1 << 30)
	m.checkConverges()
	m.wantUncleanable(0)
}

func TestReplaceYieldsToDeletion(t *testing.T) {
	for name, interfere := range map[string]func(*model){
		"retention":     func(m *model) { m.log.deleteSegmentsBelow(2) },
		"topic deleted": func(m *model) { must(t, m.store.Delete(orders, ordersID)) },
		"policy change": func(m *model) { m.log.Configure(defaultConfig()) },
	} {
		m := newModel(t)
		m.send(-1, "aa")
		m.roll()
		err := cleanable{m.log}.Replace(t.Context(), []compact.Segment{{Next: 2}}, nil, func(func(record.Batch) error) ([]storage.AbortedTxn, error) {
			interfere(m)
			return nil, nil
		})
		if !errors.Is(err, compact.ErrStale) {
			t.Errorf("%s: got %v, want %v", name, err, compact.ErrStale)
		}
	}
}

// dirtyModel returns a log whose next pass merges segments, expires a tombstone and
// a marker, and replaces synced values with unsynced ones.
func dirtyModel(t *testing.T) *model {
	m := newModel(t)
	for round, keys := range []string{"abcdAe", "bfBcge"} {
		m.clean(0)
		must(t, m.store.checkpoint())
		for i, key := range keys {
			m.send(int64(i%3-1), string(key))
			if i%2 == 0 {
				m.roll()
			}
		}
		m.end(0, true)
		m.end(1, round == 0)
		m.roll()
	}
	return m
}

func TestCrashAtEveryCallOfSwap(t *testing.T) {
	soak.NeverRaced(t)
	whole := dirtyModel(t)
	first := len(whole.fs.Calls())
	if !whole.clean(time.Hour) {
		t.Fatal("no pass ran")
	}
	for i, call := range append(whole.fs.Calls()[first:], "none") {
		t.Run(fmt.Sprint(i, " ", call), func(t *testing.T) {
			crashed := dirtyModel(t)
			crashed.fs.CutAt(first+i+1, 30)
			crashed.clean(time.Hour)
			crashed.verify()
			for seed := range uint64(4) {
				m := *crashed
				m.history = slices.Clone(m.history)
				m.powerCut(seed * uint64(i))
				m.check()
				m.end(0, false)
				m.end(1, false)
				m.checkConverges()
			}
			crashDuringRecovery(crashed)
		})
	}
}

// crashDuringRecovery kills the process and cuts the power at each call of the next startup.
func crashDuringRecovery(killed *model) {
	for call, done := 1, false; !done; call++ {
		m, fs := *killed, killed.fs.AfterKill()
		fs.CutAt(call, 0)
		_, _ = Open(testOptions(fs, "/data"), nop, nil) // fails at the cut
		done = len(fs.Calls()) < call
		m.start(fs.AfterPowerCut(uint64(call % 3)))
		m.check()
		left := append(filesWithSuffix(m.t, m.fs, cleanedSuffix), filesWithSuffix(m.t, m.fs, swapSuffix)...)
		if left != nil || m.errors.Len() > 0 {
			m.t.Fatalf("recovery left %v and logged %v", left, m.errors.All())
		}
	}
}

func TestSwapOutlastsDescriptorShortage(t *testing.T) {
	m, failures := dirtyModel(t), 0
	m.fs.Fail(func(call string) error {
		if strings.HasPrefix(call, "remove") && strings.HasSuffix(call, logSuffix) {
			if failures++; failures == 2 {
				return vfs.ErrDescriptors
			}
		}
		return nil
	})
	m.checkConverges()
	must(t, m.store.Healthy())
}

// The reader races first appends, markers and swaps.
func TestConcurrentReaderSeesNoAbortedRecord(t *testing.T) {
	m, done := newModel(t), make(chan struct{})
	var reader sync.WaitGroup
	defer reader.Wait()
	defer close(done)
	reader.Go(func() {
		for {
			if slices.ContainsFunc(consume(t, m.log, 1<<20), func(r record.Record) bool { return r.Key[0] == 'x' }) {
				t.Error("read an uncommitted record")
				return
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for range 500 {
		m.send(-1, "a")
		m.send(1, "x")
		m.end(1, false)
		m.clean(time.Hour)
	}
}

func FuzzCompactionFiles(f *testing.F) {
	f.Add(encodeProgress(compact.Progress{FirstDirty: 1, Goal: 2, Horizon: 3}))
	f.Add([]byte(swap{base: 1, next: 2}.swapName()))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if p := decodeProgress(raw); p != (compact.Progress{}) && !bytes.Equal(encodeProgress(p), raw) {
			t.Errorf("accepted %q as %+v", raw, p)
		}
		if s, ok := findSwap(nil, "", []string{string(raw)}); ok && s.swapName() != string(raw) {
			t.Errorf("accepted %q as %+v", raw, s)
		}
	})
}

func TestCompactionLetsOldKeysExpire(t *testing.T) {
	m := newModel(t)
	m.config.SegmentBytes = 1 << 20
	m.config.RetentionAge, m.config.SegmentAge = 11*time.Minute, 17*time.Minute
	m.log.Configure(m.config)
	m.send(-1, "c")
	for minute := 1; minute <= 30; minute++ {
		m.send(-1, "h")
		m.roll() // early, as near a storage limit
		m.clean(time.Minute)
		m.log.retain(t.Context(), m.now)
		if gone, want := m.log.Offsets().Start > 0, minute > 11+17; gone != want {
			t.Fatalf("first key is gone after %d minutes: got %v, want %v", minute, gone, want)
		}
	}
}
