package quota

import (
	"runtime"
	"sync"
	"testing"
	"time"
	"weak"
)

var secondBurst = rule{burst: time.Second}

func newTestBucket(rate float64) *bucket {
	return newFullBucket(newMeter(Fetch, clock{}), rate, secondBurst, 0)
}

// chargedConn is a connection that stays with its bucket.
type chargedConn struct{}

func (chargedConn) Client() (user, clientID string) { return "u", "c" }
func (chargedConn) IsCharged() bool                 { return true }

func startMute(t Throttle) *bucketMute {
	m := &bucketMute{}
	m.start(t, chargedConn{})
	return m
}

// Neither an idle nor a muted connection keeps replaced limits reachable.
func TestOldLimitsAreGarbageCollected(t *testing.T) {
	b := newTestBucket(1000)
	var idle fetchSlot
	g, _ := b.take(&idle, 10, 0)
	g.settle(&idle, 100_000, 0) // assigns a slot
	m := startMute(b.charge(100_000, 0))
	var old []weak.Pointer[rateLimit]
	for i := range 50 {
		old = append(old, weak.Make(b.limit.Load()))
		b.setLimit(999-float64(i), secondBurst, 0)
		m.Remaining(time.Time{}) // as after a wakeup
	}
	runtime.GC()
	kept := 0
	for _, l := range old {
		if l.Value() != nil {
			kept++
		}
	}
	if kept != 0 {
		t.Errorf("%d of %d old limits are kept", kept, len(old))
	}
	if idle.limitID == 0 || m.Remaining(time.Time{}) <= 0 {
		t.Error("setup failed: no slot or no mute")
	}
	runtime.KeepAlive(&idle)
	runtime.KeepAlive(m)
}

func TestSettledFetchesLeaveNoReservation(t *testing.T) {
	b := newTestBucket(1e6)
	var fetches sync.WaitGroup
	for range 8 {
		fetches.Go(func() {
			var slot fetchSlot
			for range 1000 {
				if g, _ := b.take(&slot, 1e6, 0); g.held() {
					g.settle(&slot, 0, 0)
				}
			}
		})
	}
	fetches.Wait()
	if got := b.schedule.excess.Load(); got != 0 {
		t.Errorf("got %d reserved bytes, want 0", got)
	}
}

func TestHoldQueueEndsWithItsLastConnection(t *testing.T) {
	b := newTestBucket(1000)
	b.charge(10_000, 0)
	var held []*bucketMute
	for range maxJoin + 2 {
		b.join(100, 0, func(t Throttle) *bucketMute {
			held = append(held, startMute(t))
			return held[len(held)-1]
		})
	}
	for _, m := range held {
		m.Done()
	}
	if queues := len(b.meter.holds.byBucket); len(held) != 2 || queues != 0 {
		t.Errorf("got %d held connections and then %d queues, want 2 and 0", len(held), queues)
	}
}
