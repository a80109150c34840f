package quota

import (
	"fmt"
	"math"
	"testing"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/test/soak"
)

const (
	kB = 1000
	mB = 1000 * kB
	gB = 1000 * mB
)

// isSlowCase reports whether a simulation takes a very large number of events:
// tiny requests at a high rate, or many consumers polling for distant slots.
func isSlowCase(rate float64, conns, size int) bool {
	round := float64(conns*size) / rate // seconds
	return rate/float64(size) > 20_000 || round*float64(conns) > 30_000
}

// loadCases calls f for each combination of rate, connection count and request
// size whose first round of debt fits in throttle_time_ms. Slow cases need SOAK=1.
func loadCases(t *testing.T, f func(t *testing.T, rate float64, conns, size int)) {
	for _, rate := range []float64{kB, 64 * kB, mB, 10 * mB, 100 * mB, gB} {
		for _, conns := range []int{1, 20, 100, 1000} {
			for _, size := range []int{kB, 16 * kB, mB, 10 * mB} {
				if float64(conns*size)/rate > math.MaxInt32/1000 || !soak.On && isSlowCase(rate, conns, size) {
					continue
				}
				t.Run(fmt.Sprintf("%g B-s/%d connections/%d bytes", rate, conns, size), func(t *testing.T) {
					t.Parallel()
					f(t, rate, conns, size)
				})
			}
		}
	}
}

// serviceTime returns a request duration short enough to saturate the quota.
func serviceTime(rate float64, conns, size int) time.Duration {
	whole := float64(size) / rate * float64(conns) * 1e9
	return time.Duration(max(min(whole/4, 20_000), 1))
}

// measure returns the long-run rate, starting when every connection has been throttled
// once. It stops early if throttling has no effect.
func measure(l *load, rate float64, size int) float64 {
	unthrottled := func() bool {
		earned := rate * (l.burst + l.now.Sub(l.begin).Seconds())
		return float64(l.charged) > 3*earned+float64(3*(len(l.perConn)+1)*size)
	}
	l.run(func() bool { return l.unmuted == 0 || unthrottled() })
	from, charged, responses := l.now, l.charged, l.responses
	span := time.Duration(max(400*float64(size)/rate, 1+2e8/(rate+1e8)) * 1e9) // 3 s, less at 1 GB/s
	l.run(func() bool {
		return unthrottled() || l.now.Sub(from) >= span && l.responses-responses >= 3*len(l.perConn)
	})
	return float64(l.charged-charged) / l.now.Sub(from).Seconds()
}

func TestProduceRate(t *testing.T) {
	soak.RacedInSoak(t)
	loadCases(t, func(t *testing.T, rate float64, conns, size int) {
		l := newLoad(rate, conns)
		l.produce(size, serviceTime(rate, conns, size))
		if got := measure(l, rate, size); math.Abs(got/rate-1) > 0.01 {
			t.Errorf("long-run rate %.0f B/s, want %.0f within 1 %%", got, rate)
		}
		checkAccounting(t, l, rate)
	})
}

// checkAccounting verifies that the bytes charged equal burst + rate x (time until the
// last throttle ends).
func checkAccounting(t *testing.T, l *load, rate float64) {
	t.Helper()
	want := rate*l.burst + rate*l.paid.Sub(l.begin).Seconds()
	if got := float64(l.charged); math.Abs(got/want-1) > 0.002 {
		t.Errorf("%.0f bytes charged, want %.0f within 0.2 %%", got, want)
	}
}

func TestFetchRate(t *testing.T) {
	soak.RacedInSoak(t)
	loadCases(t, func(t *testing.T, rate float64, conns, size int) {
		l := newLoad(rate, conns)
		l.fetch(size, max(size, mB), serviceTime(rate, conns, size))
		if got := measure(l, rate, size); math.Abs(got/rate-1) > 0.01 {
			t.Errorf("long-run rate %.0f B/s, want %.0f within 1 %%", got, rate)
		}
		polls := 0 // early fetches for slots beyond MaxSlotWait
		if maxWait := bucket.ToDuration(bucket.MaxSlotWait); float64(conns*size)/rate > maxWait.Seconds() {
			polls = int(l.now.Sub(l.begin)/maxWait) * conns
		}
		if l.empties > 2*l.responses+3*conns+polls {
			t.Errorf("too many empty responses: %d for %d with data", l.empties, l.responses)
		}
		if conns == 1 {
			checkAccounting(t, l, rate)
		}
	})
}
