package bucket

import (
	"math"
	"testing"
)

// fetchToTheEnd reports whether a fetch of n bytes without a backlog is served and not throttled.
func fetchToTheEnd(b *Bucket, slot *Slot, n int, now int64) bool {
	slot.Unread = n
	g, _ := b.Take(slot, n, now)
	return g.Held() && !g.Settle(slot, n, now).Muted()
}

func TestQuietFetchesInDebtKeepToTheirPart(t *testing.T) {
	const rate, size, seconds = 1e6, 1000, 30
	for _, c := range []struct {
		connections int
		reconnect   bool
		start       int64
		want        float64 // part of the rate
	}{
		{connections: 1, want: 0.1},
		{connections: 1, start: FarPast / 2, want: 0.1},
		{connections: 16, want: 0.4},
		{connections: 16, reconnect: true, want: 0.5},
	} {
		b := New(newTestBucket(rate).meter, rate, secondBurst, c.start)
		b.Charge(101*rate, c.start)
		slots, idle, served := make([]Slot, c.connections), &Slot{}, 0.0
		for ms := int64(0); ms < seconds*1000; ms += 5 {
			now := c.start + ms*Millisecond
			for i := range slots {
				if fetchToTheEnd(b, &slots[i], size, now) {
					served += size
				}
			}
			if c.reconnect {
				clear(slots)
			}
			if ms%500 == 0 && !fetchToTheEnd(b, idle, 70, now) {
				t.Fatalf("%+v: an idle consumer is throttled after %d ms", c, ms)
			}
		}
		if got := served / (seconds + 1) / rate; got > c.want || got < 0.95*c.want {
			t.Errorf("%+v: got %.3f of the rate", c, got)
		}
		want := (100-seconds)*rate + served + 2*seconds*70
		if got := b.Debt(c.start + seconds*Second); math.Abs(got-want) > 1 {
			t.Errorf("%+v: got a debt of %.0f, want %.0f", c, got, want)
		}
	}
}

func TestResponseFarAboveItsEstimateIsNotQuiet(t *testing.T) {
	b, slot := newTestBucket(1e6), &Slot{Unread: 100}
	g, _ := b.Take(slot, 100, 0)
	if got := g.Settle(slot, 3e6, 0).Millis(); got != 2000 {
		t.Errorf("got a throttle of %d ms, want 2000", got)
	}
}

func TestOverflowDuringTheWaitPaysForTheFetch(t *testing.T) {
	b := newTestBucket(1000)
	var absent, waiting Slot
	g, _ := b.Take(&absent, 3000, 0)
	startMute(g.Settle(&absent, 3000, 0)) // its slot from 2 s to 5 s goes unused, so the bucket is full at 3 s
	b.Take(&waiting, 4000, 0)
	late := 9 * Second // the time after 5 s earns nothing
	g, _ = b.Take(&waiting, 4000, late)
	g.Settle(&waiting, 4000, late)
	if got := b.Debt(late); got != 1000 {
		t.Errorf("got a debt of %v, want 1000", got)
	}
}
