package quota

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"kaasd/internal/kafka"
)

// Neither an idle nor a muted connection keeps replaced limits reachable.
func TestOldLimitsAreGarbageCollected(t *testing.T) {
	e := newKafka()
	now := e.clock.start.Add(time.Minute)
	rate := func(v float64) {
		setQuotaAt(t, e, now, "user=u", kafka.ProducerByteRate, v)
		setQuotaAt(t, e, now, "user=u", kafka.ConsumerByteRate, v)
	}
	rate(1000)
	idle, muted := e.Client("u", "c"), e.Client("u", "d")
	idle.Mute(idle.Charge(Produce, 100_000, now)).Done()
	idle.Take(Fetch, 10, now).Settle(100_000, now)
	idle.Mute(idle.Take(Fetch, 10, now).Throttle).Done() // assigns a slot
	m := muted.Mute(muted.Charge(Produce, 100_000, now))
	var old []weak.Pointer[rateLimit]
	for i := range 50 {
		for _, k := range []Kind{Produce, Fetch} {
			old = append(old, weak.Make(idle.bucket(k).limit.Load()))
		}
		rate(999 - float64(i))
		m.Remaining(now) // as after a wakeup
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
	if idle.slot.limitID == 0 || m.Remaining(now) <= 0 {
		t.Error("setup failed: no slot or no mute")
	}
	runtime.KeepAlive(idle)
	runtime.KeepAlive(m)
}
