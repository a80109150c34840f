package quota

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

func TestMute(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(e *Enforcer)
		want   time.Duration
	}{
		{"unchanged", func(*Enforcer) {}, 10 * time.Second},
		{"raised", func(e *Enforcer) { alterAt(e, time.Now(), set(kafka.ProducerByteRate, 4000)) }, 4 * time.Second},
		{"raised by the file", func(e *Enforcer) { e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: 4000}}, nil) }, 4 * time.Second},
		{"lowered", func(e *Enforcer) { alterAt(e, time.Now(), set(kafka.ProducerByteRate, 100)) }, 10 * time.Second},
		{"lowered and raised to what it was", func(e *Enforcer) {
			alterAt(e, time.Now(), set(kafka.ProducerByteRate, 100))
			alterAt(e, time.Now(), set(kafka.ProducerByteRate, 1000))
		}, 10 * time.Second},
		{"lowered, then raised", func(e *Enforcer) {
			alterAt(e, time.Now(), set(kafka.ProducerByteRate, 100))
			alterAt(e, time.Now(), set(kafka.ProducerByteRate, 8000))
		}, 3 * time.Second},
		{"removed", func(e *Enforcer) { e.SetCredentials(nil, nil) }, 2 * time.Second},
		{"removed and set low", func(e *Enforcer) {
			e.SetCredentials(nil, nil)
			e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: 1}}, nil)
		}, 2 * time.Second},
		{"the other direction", func(e *Enforcer) { alterAt(e, time.Now(), set(kafka.ConsumerByteRate, 1e9)) }, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newEnforcer()
				e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: 1000}}, nil)
				begin := time.Now()
				client := e.Client("u", "")
				m := client.Mute(client.Charge(model.Produce, 11000, begin))
				go func() {
					<-time.After(2 * time.Second)
					c.change(e)
				}()
				if got := e.meters[model.Produce].MutedCount(); got != 1 {
					t.Errorf("%d connections muted, want 1", got)
				}
				awaitMute(t.Context(), m)
				m.Done()
				if got := time.Since(begin); got < c.want || got > c.want+time.Microsecond {
					t.Errorf("muted for %v, want %v", got, c.want)
				}
				if got := e.meters[model.Produce].MutedCount(); got != 0 {
					t.Errorf("%d connections muted after the end, want 0", got)
				}
				<-time.After(3 * time.Second)
			})
		})
	}
}

func TestRemovalEndsThrottling(t *testing.T) {
	l := newLoad(1000, 0)
	c := l.enforcer.Client("u", "")
	c.Charge(model.Produce, 1<<20, l.now)
	l.enforcer.SetCredentials(nil, nil)
	for range 100 {
		if got := c.Charge(model.Produce, 1<<20, l.now).Millis(); got != 0 {
			t.Fatalf("throttled by %d ms without a quota", got)
		}
	}
}

func TestRaiseShortensFetchSchedule(t *testing.T) {
	l := newLoad(mB, 0)
	l.enforcer.Client("u", "").Take(model.Fetch, 11*mB, l.now).Settle(11*mB, l.now)
	var mutes []*Mute
	for range 5 {
		mutes = append(mutes, l.throttledFetch(""))
	}
	last := mutes[4].Remaining(l.now)
	alterAt(l.enforcer, l.now, set(kafka.ConsumerByteRate, 100*mB))
	if got := mutes[4].Remaining(l.now); got > last/99 {
		t.Errorf("the last one waits %v of %v", got, last)
	}
	const scheduled = 76 * time.Second // the debt plus the slots up to the end of the next one
	if next := l.throttledFetch("").Remaining(l.now); next < scheduled/101 || next > scheduled/99 {
		t.Errorf("the next one waits %v, at the limit before it would have been %v", next, scheduled)
	}
}
