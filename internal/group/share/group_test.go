package share

import (
	"testing"

	"kaasd/internal/kafka"
)

func TestRemovedRecordsAreArchived(t *testing.T) {
	for name, remove := range map[string]func(*fixture){
		"compaction": func(f *fixture) { f.batches = nil },
		"retention":  func(f *fixture) { f.logStart = 30 },
	} {
		f := newFixture(t)
		f.produce(30, true)
		f.expectFetch(Range{0, 29, 1})
		f.must(f.ack("m", 0, 29, Release))
		remove(f)
		f.produce(2, true)
		f.expectFetch(Range{30, 31, 1})
		f.restart()
		if got := f.partition(testKey).start; got != 30 {
			t.Errorf("%s: got start offset %d, want 30", name, got)
		}
	}
}

func logEndAt(end int64) LogEnd {
	return func(_ kafka.TopicID, _ int32, offset int64) (int64, bool) { return end, offset > end }
}

func TestStartOffsetAheadOfTheLogShowsNoLoss(t *testing.T) {
	f := newFixture(t)
	expectLost := func(when string, end int64, want bool) {
		t.Helper()
		f.restart()
		if got := f.HasLostOffsets(logEndAt(end)); got != want {
			t.Errorf("%s: got lost=%t for a log that ends at %d, want %t", when, got, end, want)
		}
	}
	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 7}))
	expectLost("set inside the log", 7, false)
	expectLost("set inside the log", 6, true)
	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 7}, testKey))
	expectLost("set ahead", 6, false)
	f.LowerOffsets(logEndAt(6), func(string, int32, int64, int64) {})
	expectLost("lowered", 5, true)

	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 7}, testKey))
	f.restart()
	f.produce(10, true)
	f.expectFetch(Range{7, 9, 1})
	f.must(f.ack("m", 7, 9, Accept))
	expectLost("acknowledged", 9, true)
}

func TestOffsetsLostInPowerFailureAreDeliveredAgain(t *testing.T) {
	for firstAccepted, want := range map[int64][]Range{0: {{5, 9, 1}}, 2: {{0, 1, 1}, {5, 9, 1}}} {
		f := newFixture(t)
		f.produce(10, true)
		f.expectFetch(Range{0, 9, 1})
		f.must(f.ack("m", firstAccepted, 9, Accept))
		f.restart()
		f.LowerOffsets(logEndAt(5), func(string, int32, int64, int64) {})
		f.restart()
		f.expectFetch(want...)
	}
}

func TestAlteredAndDeletedOffsetsSurviveRestart(t *testing.T) {
	f := newFixture(t)
	f.produce(10, true)
	f.expectFetch(Range{0, 9, 1})
	f.must(f.ack("m", 5, 9, Accept))
	f.restart()
	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 3}))
	f.restart()
	f.expectFetch(Range{3, 9, 1})
	_, err := f.DeleteOffsets([]kafka.TopicID{testKey.Topic})
	f.must(err)
	if f.restart(); f.InUse() {
		t.Error("the deleted offsets are back")
	}
}

func TestExhaustedBudgetRejectsOnlyNewState(t *testing.T) {
	f := newFixture(t)
	f.expectFetch()
	f.env.ReserveState = func(bytes int64) bool { return bytes <= 0 }
	_, err := f.Heartbeat(f.env, &Heartbeat{MemberID: "m", Topics: []string{"b"}})
	if kafka.CodeOf(err) != kafka.GroupMaxSizeReached || f.Member("m") != nil {
		t.Errorf("new subscription: got %v, want GROUP_MAX_SIZE_REACHED and no member", err)
	}
	f.env.Reserve = f.env.ReserveState
	if _, err := f.Begin(f.env, &Request{MemberID: "n"}); kafka.CodeOf(err) != kafka.ShareSessionLimitReached {
		t.Errorf("new session: got %v, want SHARE_SESSION_LIMIT_REACHED", err)
	}
	f.produce(10, true)
	f.expectFetch(Range{0, 7, 1})
	f.must(f.ack("m", 0, 7, Accept))
	f.expectFetch(Range{8, 9, 1})
}

func TestSessionOutlivesItsOldConnection(t *testing.T) {
	for _, epoch := range []int32{OpenEpoch, 1} {
		f := newFixture(t)
		old := f.open("m")
		_, err := f.Begin(f.env, &Request{MemberID: "m", Epoch: epoch, Connection: 2})
		f.must(err)
		if f.Disconnect(old); f.Sessions() != 1 {
			t.Errorf("epoch %d: the old connection closed the session", epoch)
		}
	}
}

// A record that replays leaves a state that can be saved and replayed again.
func FuzzReplay(f *testing.F) {
	seed := newFixture(f)
	seed.settle(newClients(2, "a"))
	seed.produce(3, true)
	seed.expectFetch(Range{0, 2, 1})
	seed.must(seed.ack("m", 0, 2, Release, Accept, Renew))
	seed.save(true)
	f.Add(seed.saved[0])
	f.Fuzz(func(t *testing.T, data []byte) {
		if g := newFixture(t); g.Replay(g.env.Now, data) == nil {
			g.save(true)
			g.restart()
		}
	})
}
