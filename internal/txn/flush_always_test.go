package txn

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
)

// withFlushAlways runs test on a single node with a V2 producer.
func withFlushAlways(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, true)
		f.options.FlushAlways = true
		f.restart()
		test(t, f)
	})
}

func TestOnlyRegularCommitsSkipTheWaitForMarkers(t *testing.T) {
	withFlushAlways(t, func(t *testing.T, f *fixture) {
		var got []bool
		f.fake.rejects = func(d Decision) bool {
			got = append(got, d.NoWait)
			return false
		}
		for _, commit := range []bool{true, true, false} {
			f.must(f.write())
			f.must(f.end(commit))
		}
		if want := []bool{false, true, false}; !slices.Equal(got, want) {
			t.Errorf("got NoWait %v, want %v", got, want)
		}
	})
}

func TestTransactionWithoutARecordOutlivesARestart(t *testing.T) {
	withFlushAlways(t, func(_ *testing.T, f *fixture) {
		f.becomeRegular()
		f.must(f.write())
		f.restart()
		f.must(f.end(true))
		f.wantOutcomes("ccc", "ccc")
	})
}

func TestOnlyTheLastCommitIsRegisteredAhead(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.options.FlushAlways = true
		f.restart()
		f.must(f.add(second))
		f.must(f.end(false))
		f.must(f.add(first))
		f.must(f.end(true))
		f.must(f.add(first))
		f.restart()
		if _, got, err := f.Describe("tx"); err != nil || !slices.Equal(got, []Participant{first}) {
			t.Errorf("got the participants %v and error %v, want only %v", got, err, first)
		}
	})
}

func TestOpenTransactionOfARegularProducerCausesNoSync(t *testing.T) {
	withFlushAlways(t, func(t *testing.T, f *fixture) {
		f.becomeRegular()
		f.must(f.write())
		time.Sleep(3 * settleInterval)
		f.fake.locked(func() {
			if slices.Contains(f.fake.calls, "sync") {
				t.Errorf("got the calls %q, want no sync", f.fake.calls)
			}
		})
	})
}

// Prepare waits only for the markers of the producer ID that it is given.
func TestDecisionOutlivesTheLastEpochOfItsProducer(t *testing.T) {
	withFlushAlways(t, func(_ *testing.T, f *fixture) {
		e := f.shard.Load().find("tx", false)
		f.producer = kafka.Producer{ID: f.producer.ID, Epoch: maxEpoch - 1}
		e.inspect(func() { e.state.Producer = f.producer })
		f.becomeRegular()
		f.must(f.write())
		f.must(f.end(true))
		f.fake.locked(func() { f.fake.writes[first][1].outcome = 'o' }) // its marker is lost
		f.restart()
		f.wantOutcomes("ccc", "ccc")
	})
}
