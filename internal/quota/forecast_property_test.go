package quota

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/test/soak"
)

// sent is one request of a history.
type sent struct {
	at    time.Time
	bytes int
	run   int  // of the broker, whose token buckets are full at each start
	lost  bool // to a kill before the peaks were saved
}

// randomTraffic returns the requests of one run, in order.
func randomTraffic(r *rand.Rand, shape int, start time.Time, length time.Duration) (all []sent) {
	add := func(seconds float64, bytes float64) {
		all = append(all, sent{at: start.Add(time.Duration(seconds * float64(time.Second))), bytes: int(bytes)})
	}
	arrivals := func(perSecond, from, to float64, size func() float64) {
		for t := from + r.ExpFloat64()/perSecond; t < to; t += r.ExpFloat64() / perSecond {
			add(t, size())
		}
	}
	flushes := func(period float64) {
		n, seconds := 2+r.IntN(30), 3*r.Float64()
		for t := period * r.Float64(); t+seconds < length.Seconds(); t += period {
			for i := range n {
				add(t+seconds*float64(i)/float64(n), 1e6)
			}
		}
	}
	switch end := length.Seconds(); shape {
	case 0: // steady
		for t := r.Float64(); t < end; t += 0.5 {
			add(t, 1e5)
		}
	case 1: // heavy tails
		arrivals(2, 0, end, func() float64 { return min(1e3*math.Pow(r.Float64(), -1/1.1), 1e6) })
	case 2:
		flushes(60)
	case 3:
		arrivals(2, 0, end, func() float64 { return 1e5 })
		flushes(30 + 300*r.Float64())
	default: // a replay
		from := end / 2 * r.Float64()
		arrivals(5, from, from+end/2*r.Float64(), func() float64 { return 1e6 })
	}
	slices.SortFunc(all, func(a, b sent) int { return a.at.Compare(b.at) })
	return all
}

// runAcrossMidnights measures traffic in three runs of a broker, and returns it after its last start.
func runAcrossMidnights(t *testing.T, r *rand.Rand, shape int) (e *Enforcer, history []sent) {
	const length = 20 * time.Minute
	store := &memoryPeakStore{}
	jitter := []time.Duration{1, 5 * time.Millisecond, 900 * time.Millisecond}[r.IntN(3)]
	stallsEvery := []int{1e9, 1e9, 300}[r.IntN(3)]
	for run := range 4 {
		time.Sleep(time.Until(time.Now().Truncate(24 * time.Hour).Add(48*time.Hour - length/2)))
		e = newKafka()
		keeper := e.RestorePeaks(t.Context(), store, "cluster")
		if run == 3 {
			break
		}
		c, saved := e.Client("u", "app"), len(history)
		save := func() {
			if _, err := keeper.save(t.Context()); err != nil {
				t.Fatal(err)
			}
			saved = len(history)
		}
		due := time.Now()
		for _, request := range randomTraffic(r, shape, time.Now(), length) {
			for due.Before(request.at) {
				time.Sleep(time.Until(due))
				e.shared.sample(e.ticksOf(due))
				due = due.Add(time.Second + time.Duration(r.Int64N(int64(jitter))))
				if r.IntN(stallsEvery) == 0 {
					due = due.Add(time.Duration(r.Float64() * float64(time.Minute)))
				}
				if r.IntN(120) == 0 {
					save()
				}
			}
			time.Sleep(time.Until(request.at))
			c.Charge(model.Produce, request.bytes, request.at)
			request.run = run
			history = append(history, request)
		}
		if isKilled := r.IntN(3) == 0; !isKilled {
			save()
		}
		for i := saved; i < len(history); i++ {
			history[i].lost = true
		}
	}
	return e, history
}

// longestWait sends the requests through the real token bucket.
func longestWait(history []sent, rate float64, burst time.Duration, withLost bool) (longest float64) {
	clock := bucket.Clock{Start: history[0].at}
	meter := bucket.NewMeter(model.Produce, clock)
	var b *bucket.Bucket
	for i, request := range history {
		if i == 0 || request.run != history[i-1].run {
			b = bucket.New(meter, rate, model.Rule{Burst: burst}, clock.Ticks(request.at))
		}
		if withLost || !request.lost {
			longest = max(longest, bucket.ToSeconds(b.Charge(request.bytes, clock.Ticks(request.at)).Wait()))
		}
	}
	return longest
}

func TestNoForecastIsWrongByMoreThanASecond(t *testing.T) {
	verdicts := map[string]int{}
	for seed := range soak.Runs(25, 2000) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 17))
			e, history := runAcrossMidnights(t, r, int(seed%5))
			traffic := monthOf(e).Of(peaks.Users, "u")
			for range 60 {
				burst := []time.Duration{500 * time.Millisecond, time.Second, 5 * time.Second, 10 * time.Second, time.Minute, time.Hour}[r.IntN(6)]
				right := traffic.Forecast(model.Produce, 1, max(burst, time.Second))
				rate := right.Use * math.Exp2([]float64{0, 0.05, 3}[r.IntN(3)]*(2*r.Float64()-1))
				f := traffic.Forecast(model.Produce, rate, burst)
				verdicts[f.Verdict]++
				describe := fmt.Sprintf("seed %d: %g B/s with a burst of %v: got %q", seed, rate, burst, f)
				if wait := longestWait(history, rate, burst, false); f.Verdict == peaks.Fits && (wait > 1 || burst < time.Second) {
					t.Errorf("%s, but a request waited %.2f s", describe, wait)
				}
				if wait := longestWait(history, rate, burst, true); f.Verdict == peaks.Throttles && wait < f.MinWaitSeconds-0.01 {
					t.Errorf("%s, but no request waited over %.2f s", describe, wait)
				}
				if f.FitsFrom > 0 && longestWait(history, f.FitsFrom, burst, false) > 1 {
					t.Errorf("%s, but that rate throttles", describe)
				}
			}
		})
	}
	if all := verdicts[peaks.Fits] + verdicts[peaks.Throttles] + verdicts[peaks.Close]; min(verdicts[peaks.Fits], verdicts[peaks.Throttles]) < all/20 {
		t.Errorf("got the verdicts %v, want more that decide", verdicts)
	}
	t.Log(verdicts)
}
