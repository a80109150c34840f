package archive

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/test/soak"
)

// keyed starts a batch with one record. An empty value is a tombstone.
func keyed(key, value string) *record.Builder {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte(key), append([]byte(nil), value...))
}

func transactional(producerID int64, key, value string) record.Batch {
	return keyed(key, value).Producer(producerID, 0, 0).Transactional().Batch()
}

func marker(producerID int64, commit bool) record.Batch {
	return record.NewMarker(producerID, 0, record.Marker{Commit: commit}, time.Now().UnixMilli())
}

// table is the state that a read_committed consumer builds.
type table map[string]string

func (tb table) apply(t *testing.T, batches []record.Batch, aborted []storage.AbortedTxn) {
	for _, b := range batches {
		covers := func(txn storage.AbortedTxn) bool {
			return txn.ProducerID == b.ProducerID() && txn.FirstOffset <= b.BaseOffset() && b.BaseOffset() < txn.LastOffset
		}
		if b.Control() || slices.ContainsFunc(aborted, covers) {
			continue
		}
		for r, err := range b.Records() {
			must(t, err)
			if tb[string(r.Key)] = fmt.Sprintf("%s@%d", r.Value, r.Offset); r.Value == nil {
				delete(tb, string(r.Key))
			}
		}
	}
}

// verify compares the archive with the appended batches, each of which has one offset.
func (f *fixture) verify() {
	f.t.Helper()
	state, got, want := f.log.State(), table{}, table{}
	want.apply(f.t, f.batches[state.Start:state.End], f.aborted)
	for offset := state.Start; offset < state.End; {
		s, err := f.read(offset, storage.MissWait)
		got.apply(f.t, f.take(s, err), s.Aborted)
		offset = s.Next
	}
	equal(f.t, "committed records", got, want)
	if !f.config.Compact {
		f.sameBatches(f.readAll(), f.batches[state.Start:state.End])
	}
}

func (f *fixture) appendRandom(rng *rand.Rand) {
	for range 1 + rng.IntN(6) {
		key, value, id := fmt.Sprint(rng.IntN(30)), []string{"", "a", "b", "c"}[rng.IntN(4)], rng.Int64N(3)
		choices := []record.Batch{keyed(key, value).Batch(), transactional(id, key, value), marker(id, rng.IntN(2) == 0)}
		f.append(choices[rng.IntN(len(choices))])
	}
}

func TestCompactionStopsAtOpenTransaction(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		remaining := func() (offsets []int64) {
			sleep(time.Minute)
			f.restart()
			for _, b := range f.readAll() {
				if b.Count() > 0 && !b.Control() {
					offsets = append(offsets, b.BaseOffset())
				}
			}
			return offsets
		}
		f.configure(func(c *storage.Config) { c.Compact, c.Compaction.DeleteRetention = true, 5*time.Minute })
		f.checkpoint(keyed("a", "1").Batch(), keyed("a", "2").Batch(), keyed("b", "1").Batch())
		f.checkpoint(transactional(1, "a", "3"), keyed("b", "").Batch())
		equal(t, "offsets during the transaction", remaining(), []int64{1, 2, 3, 4})
		equal(t, "compacted offset", f.log.State().Compacted, 3)
		f.checkpoint(marker(1, false))
		equal(t, "offsets after the abort", remaining(), []int64{1, 4})
		sleep(5 * time.Minute)
		equal(t, "offsets after delete.retention.ms", remaining(), []int64{1})
		idle := *f.root.Load()
		sleep(5 * time.Minute)
		equal(t, "manifest of the idle log", *f.root.Load(), idle)
	})
}

func TestCompactionCountsAsRewrite(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.configure(func(c *storage.Config) { c.Compact = true })
		f.checkpoint(keyed("a", "1").Batch(), keyed("a", "2").Batch())
		sleep(time.Minute)
		equal(t, "rewrites", f.log.Rewrites(), 1)
	})
}

// failWrite gives the nth PUT or publish an outcome. With crash, all later ones fail.
func (f *fixture) failWrite(n int64, outcome fault.Outcome, crash bool) (reached func() bool) {
	var writes atomic.Int64
	decide := func(string) fault.Fault {
		switch i := writes.Add(1); {
		case i == n:
			return fault.Fault{Outcome: outcome}
		case i > n && crash:
			return fault.Fault{Outcome: fault.Fail}
		}
		return fault.Fault{}
	}
	f.publishes.SetHook(decide)
	f.bucket.SetHook(func(c objecttest.Call) fault.Fault {
		if c.Method != objecttest.Put {
			return fault.Fault{}
		}
		return decide(c.Name)
	})
	return func() bool { return writes.Load() >= n }
}

// The writes are those of a checkpoint, a merge, DeleteRecords and two cleaner passes.
func TestFailureAtEachStepLosesNothing(t *testing.T) {
	run := func(step int64, outcome fault.Outcome, crash bool) (failed bool) {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.options.GarbageDelay, f.config.Compact = 0, true
			f.restart()
			for i := range mergeWidth - 1 {
				f.checkpoint(transactional(1, fmt.Sprint(i%5), "v"), marker(1, i%3 > 0))
			}
			f.append(sized(1))
			reached := f.failWrite(step, outcome, crash)
			checkpointErr := f.log.Checkpoint(t.Context(), f.pending())
			sleep(time.Second)
			_, deleteErr := f.log.DeleteRecords(t.Context(), 3)
			sleep(time.Minute)
			failed = reached()
			f.restart()
			if s := f.log.State(); checkpointErr == nil && s.End != f.end || deleteErr == nil && s.Start != 3 {
				t.Fatalf("step %d: offsets %d to %d lack a change that succeeded", step, s.Start, s.End)
			}
			f.verify()
			f.checkpoint(sized(2))
			f.verify()
		})
		return failed
	}
	for _, outcome := range []fault.Outcome{fault.Fail, fault.LoseReply} {
		var steps int64
		for run(steps+1, outcome, true) && run(steps+1, outcome, false) {
			steps++
		}
		equal(t, "steps", steps, 3+3+2+5+5)
	}
}

func TestRandomFaultsKeepCommittedRecords(t *testing.T) {
	for seed := range soak.Runs(8, 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withFixture(t, func(_ *testing.T, f *fixture) { f.simulate(seed) })
		})
	}
}

func (f *fixture) simulate(seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	f.options.GarbageDelay, f.options.CacheBytes = 0, 8<<10<<rng.IntN(16)
	f.config.Compact, f.config.SegmentBytes = seed%2 == 0, 500<<rng.IntN(6)
	f.config.Compaction = storage.Compaction{MinDirtyRatio: 0.8 * rng.Float64(), DeleteRetention: 30 * time.Second}
	f.restart()
	for range 8 {
		var start, end int64
		f.bucket.SetHook(fault.Random[objecttest.Call](rng.Uint64(), 0.05, 200*time.Millisecond))
		for range 15 {
			if f.appendRandom(rng); f.log.Checkpoint(f.t.Context(), f.pending()) == nil {
				end = f.end
			}
			if rng.IntN(20) == 0 {
				start, _ = f.log.DeleteRecords(f.t.Context(), end/3) // -1 after an error
			}
			time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
		}
		f.appendRandom(rng) // its markers are only in the tail
		f.restart()
		if s := f.log.State(); s.Start < start || s.End < end {
			f.t.Fatalf("got offsets %d to %d, want at least %d and %d", s.Start, s.End, start, end)
		}
		f.verify()
	}
	f.checkpoint()
	sleep(time.Minute)
	f.verify()
}
