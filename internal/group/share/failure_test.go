package share

import (
	"slices"
	"testing"
	"time"
)

// withWaiting returns a group whose first records are rejected and wait for their letters.
func withWaiting(t *testing.T, records int64) *fixture {
	f := newFixture(t)
	f.HasTarget = func() bool { return true }
	f.produce(records, true)
	f.expectFetch(Range{0, records - 1, 1})
	f.must(f.ack("m", 0, records-1, Reject))
	return f
}

func TestWaitingRecordsHoldTheWindow(t *testing.T) {
	f := withWaiting(t, 20)
	f.produce(5, true)
	f.sleep(time.Hour)
	f.Disconnect(f.open("m"))
	h := f.open("m")
	pos := &Position{Key: testKey, LeaderEpoch: 7}
	f.must(f.Locate(f.env, h, []*Position{pos}))
	failed := f.BeginLetters(testKey, 100)
	if pos.Records != 0 || len(failed) != 20 {
		t.Fatalf("got %d available and %d waiting records, want 0 and 20", pos.Records, len(failed))
	}
	f.FinishLetters(testKey, failed, []Outcome{Written, Dropped}, nil)
	if len(h.Changed()) == 0 {
		t.Error("the fetch was not woken")
	}
	f.must(f.Locate(f.env, h, []*Position{pos}))
	if pos.Records != 2 {
		t.Errorf("got %d available records, want 2", pos.Records)
	}
}

func TestLateResultFinishesNothingAfterAReset(t *testing.T) {
	f := withWaiting(t, 2)
	late := f.BeginLetters(testKey, 2)
	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 0}))
	f.expectFetch(Range{0, 1, 1})
	f.must(f.ack("m", 0, 1, Reject, Release))
	f.FinishLetters(testKey, late, []Outcome{Written, Written}, nil)
	f.expectFetch(Range{1, 1, 2})
	if got, want := f.BeginLetters(testKey, 2), []Failure{{0, 1, Rejected}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestGapsAndMarkersAreNoFailures(t *testing.T) {
	f := withWaiting(t, 1)
	f.produce(1, false)
	f.produce(2, true)
	f.expectFetch(Range{2, 3, 1})
	f.must(f.ack("m", 2, 3, Gap, Accept))
	if got := f.BeginLetters(testKey, 4); len(got) != 1 || f.FailureCounts() != (FailureCounts{}) {
		t.Errorf("got %v and the counts %v, want only offset 0", got, f.FailureCounts())
	}
}
