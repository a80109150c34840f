package quota

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
)

func TestOldEventsStayInThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := bucket.Clock{Start: time.Now()}
		b := bucket.New(bucket.NewMeter(model.Fetch, clock), 1000, model.Rule{Burst: time.Second}, 0)
		var slot bucket.Slot
		var counter usage.Counter
		claim, _ := b.Take(&slot, 100, 0)
		claim.Settle(&slot, 5000, 0).Announce()
		unusedSlot := slot
		counter.BeginMute(clock)
		counter.EndMute(clock)

		for day := 1; day < 2000; day++ {
			time.Sleep(24 * time.Hour)
			now := clock.Ticks(time.Now())
			counter.Sample(now)
			if got := clock.Time(now); !got.Equal(time.Now()) {
				t.Fatalf("day %d: got the time %v, want %v", day, got, time.Now())
			}
			if b.IsThrottled(now) || counter.ThrottledWithin(time.Hour, now) {
				t.Fatalf("day %d: the throttle of day 0 is current", day)
			}
			at := counter.Status(clock, now).LastThrottledAt
			if at == nil || !at.Equal(clock.Start) {
				t.Fatalf("day %d: got a last throttle at %v, want day 0", day, at)
			}
			claim, _ := b.Take(&slot, 100, now)
			if claim.Granted != 100 {
				t.Fatalf("day %d: got a grant of %d bytes, want 100", day, claim.Granted)
			}
			claim.Settle(&slot, 100, now)
			if day == 418 && b.Blocks(&unusedSlot, now) {
				t.Fatal("a connection waits for its slot of day 0")
			}
		}
	})
}

func TestListenerThatWasIdleForYearsAcceptsAtOnce(t *testing.T) {
	l := newLoad(1000, 0)
	l.enforcer.SetConnectionRates(10, map[string]float64{"rare": 10})
	for range 500 {
		l.now = l.now.Add(24 * time.Hour)
		l.enforcer.sweep(l.enforcer.ticksOf(l.now))
	}
	if got := l.enforcer.Admit("rare", netip.IPv6Loopback(), l.now); got != (Admission{}) {
		t.Errorf("got %+v, want no wait", got)
	}
}
