package bucket

import (
	"runtime"
	"sync"
	"testing"
	"time"
	"weak"

	"kaasd/internal/quota/model"
)

var secondBurst = model.Rule{Burst: time.Second}

func newTestBucket(rate float64) *Bucket {
	return New(NewMeter(model.Fetch, Clock{}), rate, secondBurst, 0)
}

// chargedConn is a connection that stays with its bucket.
type chargedConn struct{}

func (chargedConn) Client() (user, clientID string) { return "u", "c" }
func (chargedConn) IsCharged() bool                 { return true }

func startMute(t Throttle) *Mute {
	m := &Mute{}
	m.Start(t, chargedConn{})
	return m
}

// Neither an idle nor a muted connection keeps replaced limits reachable.
func TestOldLimitsAreGarbageCollected(t *testing.T) {
	b := newTestBucket(1000)
	var idle Slot
	g, _ := b.Take(&idle, 10, 0)
	g.Settle(&idle, 100_000, 0) // assigns a slot
	m := startMute(b.Charge(100_000, 0))
	var old []weak.Pointer[rateLimit]
	for i := range 50 {
		old = append(old, weak.Make(b.limit.Load()))
		b.SetLimit(999-float64(i), secondBurst, 0)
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
			var slot Slot
			for range 1000 {
				if g, _ := b.Take(&slot, 1e6, 0); g.Held() {
					g.Settle(&slot, 0, 0)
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
	b.Charge(10_000, 0)
	var held []*Mute
	for range MaxJoin + 2 {
		b.Join(100, false, MaxDebt, 0, func(t Throttle) *Mute {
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
