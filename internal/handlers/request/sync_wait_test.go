package request

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// sender describes a producer on one connection.
type sender struct {
	batch  int           // bytes
	spread int           // the most bytes that a batch has beyond that
	window int           // requests in flight; 0 for any number
	pause  time.Duration // before each request, or between two if it never waits
	random bool          // the pauses are exponential
	sync   time.Duration
}

// share returns the part of a minute that the broker counts as waiting for syncs.
func (s sender) share(r *rand.Rand) float64 {
	var f inFlight
	var waited time.Duration
	var responses []time.Time // when they are due
	vary := func(d time.Duration, part float64) time.Duration {
		return time.Duration(float64(d) * (1 + part*(2*r.Float64()-1)))
	}
	pause := func() time.Duration {
		if s.random {
			return time.Duration(r.ExpFloat64() * float64(s.pause))
		}
		return vary(s.pause, 0.02)
	}
	respond := func() {
		time.Sleep(time.Until(responses[0]))
		responses = responses[1:]
		f.release(true)
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		if s.window > 0 && len(responses) == s.window {
			respond()
		}
		next := time.Now().Add(pause())
		for len(responses) > 0 && responses[0].Before(next) {
			respond()
		}
		time.Sleep(time.Until(next))
		wait, _ := f.add(time.Now(), s.batch+r.IntN(s.spread+1))
		waited += wait
		responses = append(responses, time.Now().Add(vary(s.sync, 0.2)))
	}
	return waited.Seconds() / 60
}

func TestOnlyClientsThatStopSendingWaitForSyncs(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		sender
		least, most float64
	}{
		"waits for each record":               {sender{window: 1, pause: ms / 10, sync: 2 * ms}, 0.9, 1},
		"waits, with linger.ms":               {sender{window: 1, pause: 6 * ms, sync: 10 * ms}, 0.55, 0.65},
		"stuck at three":                      {sender{window: 3, pause: ms / 10, sync: 10 * ms}, 0.8, 1},
		"stuck at five, behind a bucket":      {sender{window: 5, pause: ms / 10, sync: 100 * ms, batch: 16000, spread: 300}, 0.9, 1},
		"stuck at five small batches":         {sender{window: 5, pause: ms / 10, sync: 100 * ms, batch: 2000}, 0.9, 1},
		"at five, with batches that can grow": {sender{window: 5, pause: 5 * ms, sync: 100 * ms, batch: 900, spread: 2000}, 0, 0.01},
		"never waits, fast disk":              {sender{pause: 5 * ms, sync: ms}, 0, 0},
		"never waits, sync nearly as long":    {sender{pause: 5 * ms, sync: 4 * ms}, 0, 0.02},
		"never waits, slow disk":              {sender{pause: 5 * ms, sync: 12 * ms}, 0, 0.02},
		"never waits, at random":              {sender{pause: 10 * ms, random: true, sync: 10 * ms}, 0, 0.05},
		"keeps up behind a bucket":            {sender{pause: 100 * ms, sync: 85 * ms}, 0, 0.02},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := tt.share(rand.New(rand.NewPCG(1, 2))); got < tt.least || got > tt.most {
				t.Errorf("%s: got a share of %.3f, want %g to %g", name, got, tt.least, tt.most)
			}
		})
	}
}
