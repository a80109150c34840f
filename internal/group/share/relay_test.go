package share

import (
	"errors"
	"testing"
	"time"

	"kaasd/internal/kafka"
)

// fetchThrough opens the session of "m" on another broker and acquires what is available.
func (f *fixture) fetchThrough(r Relay, leaderEpoch int32) (Handle, Acquired, error) {
	h, err := f.Begin(f.env, &Request{MemberID: "m", Relay: r, Add: []Key{testKey}})
	f.must(err)
	pos := &Position{Key: testKey, LeaderEpoch: leaderEpoch}
	if f.must(f.Locate(f.env, h, []*Position{pos})); pos.Err != nil {
		return h, Acquired{}, pos.Err
	}
	a, err := f.Acquire(f.env, h, testKey, &Scan{To: f.logEnd, Batches: f.batches}, noLimits)
	return h, a, err
}

func TestNewLeaderRedeliversWithoutCountingAnAttempt(t *testing.T) {
	f := newFixture(t)
	f.produce(3, true)
	for epoch := range int32(6) { // above the delivery limit
		_, a, err := f.fetchThrough(Relay{Broker: kafka.BrokerID(epoch % 2), Token: 1}, epoch)
		if want := (Range{0, 2, 1}); err != nil || len(a.Ranges) != 1 || a.Ranges[0] != want {
			t.Fatalf("epoch %d: got %v, %v, want %v", epoch, a.Ranges, err, want)
		}
	}
	if _, _, err := f.fetchThrough(Relay{Token: 1}, 4); kafka.CodeOf(err) != kafka.NotLeaderOrFollower {
		t.Errorf("former leader: got %v, want NOT_LEADER_OR_FOLLOWER", err)
	}
}

func TestDelayedCallCannotResumeASession(t *testing.T) {
	f := newFixture(t)
	for token := range uint64(2) {
		_, _, err := f.fetchThrough(Relay{Token: token + 1}, 0)
		f.must(err)
	}
	for r, want := range map[Relay]error{{Token: 1}: ErrNoSession, {Token: 2}: nil, {Broker: 1, Token: 2}: ErrNoSession} {
		if _, err := f.Resume(f.env, "m", r); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", r, err, want)
		}
	}
}

func TestRelayedLocksAndSessionsExpire(t *testing.T) {
	f := newFixture(t)
	f.produce(1, true)
	h, _, err := f.fetchThrough(Relay{Token: 1}, 0)
	f.must(err)
	f.ExtendLocks(h, 10*time.Second)
	f.sleep(39 * time.Second)
	f.expectFetch()
	f.sleep(time.Second)
	f.expectFetch(Range{0, 0, 2})
	before := f.Sessions()
	if f.sleep(minRelayIdle); before != 2 || f.Sessions() != 1 {
		t.Errorf("got %d and then %d sessions, want 2 and then only the direct one", before, f.Sessions())
	}
}
