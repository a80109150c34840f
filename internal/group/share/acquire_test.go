package share

import (
	"errors"
	"slices"
	"testing"

	"kaasd/internal/kafka"
)

// Nobody would receive or release the records that such a fetch locks.
func TestFetchEndsWithItsSession(t *testing.T) {
	for name, end := range map[string]func(*fixture, Handle){
		"reopened": func(f *fixture, _ Handle) { f.open("m") },
		"closed":   func(f *fixture, h Handle) { f.Disconnect(h) },
	} {
		f := newFixture(t)
		f.produce(3, true)
		scan := f.scan("m")
		h := f.open("m")
		end(f, h)
		if err := f.Locate(f.env, h, nil); !errors.Is(err, ErrNoSession) {
			t.Errorf("%s: Locate: got %v, want ErrNoSession", name, err)
		}
		if _, err := f.Acquire(f.env, h, testKey, scan, noLimits); !errors.Is(err, ErrNoSession) {
			t.Errorf("%s: Acquire: got %v, want ErrNoSession", name, err)
		}
	}
}

func TestLateDisconnectSparesTheNextSession(t *testing.T) {
	f := newFixture(t)
	old := f.open("m")
	f.Disconnect(old)
	f.open("m")
	f.Disconnect(old)
	if got := f.Sessions(); got != 1 {
		t.Errorf("got %d sessions, want 1", got)
	}
}

func TestScanFromBeforeAResetAcquiresNothing(t *testing.T) {
	deleteOffsets := func(f *fixture) {
		_, err := f.DeleteOffsets([]kafka.TopicID{testKey.Topic})
		f.must(err)
	}
	for name, reset := range map[string]func(*fixture){
		"lowered": func(f *fixture) { f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 0})) },
		"deleted": deleteOffsets,
		"deleted and subscribed again": func(f *fixture) {
			deleteOffsets(f)
			f.settle(newClients(1, "a"))
		},
	} {
		f := newFixture(t)
		f.produce(10, true)
		f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 5}))
		scan := f.scan("m")
		reset(f)
		if got := f.acquire("m", scan, noLimits).Ranges; len(got) > 0 {
			t.Errorf("%s: acquired %v, want nothing", name, got)
		}
	}
}

// Another member may have fetched since the request computed its initial offset.
func TestInitialOffsetDoesNotMoveAStartedPartition(t *testing.T) {
	f := newFixture(t)
	f.expectFetch()
	f.produce(10, true)
	f.must(f.Locate(f.env, f.open("n"), []*Position{{Key: testKey, Initial: f.logEnd}}))
	f.expectFetch(Range{0, 9, 1})
}

func TestStartOffsetNeverAdvancesBackwards(t *testing.T) {
	p := partition{start: 5}
	p.advance(3)
	if p.start != 5 {
		t.Errorf("got start offset %d, want 5", p.start)
	}
}

func TestOnlyTheHolderOfAFullWindowIsBlockedByItself(t *testing.T) {
	f := newFixture(t)
	f.produce(20, true)
	f.expectFetch(Range{0, 19, 1})
	for member, want := range map[string]bool{"m": true, "n": false} {
		pos := &Position{Key: testKey}
		f.must(f.Locate(f.env, f.open(member), []*Position{pos}))
		if got := !pos.BlockedSince.IsZero(); got != want {
			t.Errorf("member %s is blocked by itself: got %t, want %t", member, got, want)
		}
	}
}

func TestLeaderKeepsItsOwnLocksInANewEpoch(t *testing.T) {
	f := newFixture(t)
	f.produce(3, true)
	for epoch, want := range []int64{3, 0} {
		_, a, err := f.fetchThrough(Relay{Broker: 1, Token: 1}, int32(epoch))
		if err != nil || a.Records != want {
			t.Errorf("epoch %d: got %d records, %v, want %d", epoch, a.Records, err, want)
		}
	}
}

func TestAcknowledgementNeedsAFetchedPartition(t *testing.T) {
	f := newFixture(t)
	f.settle(newClients(1, "a"))
	if err := f.ack("m", 0, 0, Accept); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
		t.Errorf("got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
	}
}

func TestTopicsKeepTheirOwnOffsets(t *testing.T) {
	f, other := newFixture(t), Key{Topic: kafka.TopicID{2}}
	starts := func() (all []int64) {
		for _, k := range []Key{testKey, other} {
			if p := f.partition(k); p != nil {
				all = append(all, p.start)
			}
		}
		return all
	}
	f.must(f.AlterOffsets(f.env, map[Key]int64{testKey: 3, other: 7}))
	f.restart()
	if got, want := starts(), []int64{3, 7}; !slices.Equal(got, want) {
		t.Errorf("after a restart: got %v, want %v", got, want)
	}
	f.DropTopics(testKey.Topic)
	f.restart()
	if got, want := starts(), []int64{7}; !slices.Equal(got, want) {
		t.Errorf("after a topic is deleted: got %v, want %v", got, want)
	}
}
