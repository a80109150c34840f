package turns

import (
	"math/rand/v2"
	"testing"
	"time"

	"kaasd/internal/limit/process"
)

// pacedRun starts turns for ten seconds, on as many cores as the limit touches. Each turn takes overhead times
// its cost, and other work takes otherCores. It returns the cores of the turns, and the most cores that
// the process has used in one period.
func pacedRun(limit process.Limit, seed uint64, overhead, otherCores float64) (turnCores, peak float64) {
	const length = 10 * time.Second
	random := rand.New(rand.NewPCG(seed, 0))
	cores := float64(int(limit.Cores) + 1)
	start := time.Now()
	var p pacer
	var at, used, costs time.Duration
	periods := map[time.Duration]time.Duration{}
	pass := func(d, work time.Duration) {
		work += time.Duration(otherCores * float64(d))
		periods[at/limit.Period] += work
		at += d
		used += work
	}
	for at < length {
		if delay := p.delay(limit, start.Add(at), used); delay > 0 {
			pass(delay+time.Duration(random.Int64N(int64(time.Millisecond))), 0)
		}
		cost := Slice/2 + time.Duration(random.Int64N(int64(Slice)))
		costs += cost
		p.started += cost
		work := float64(cost) * overhead
		pass(time.Duration(work/cores), time.Duration(work))
	}
	for _, work := range periods {
		peak = max(peak, float64(work)/float64(limit.Period))
	}
	return float64(costs) / float64(at), peak
}

func TestPacerUsesMostOfTheLimitInEvenSteps(t *testing.T) {
	for seed, limit := range []process.Limit{
		usualLimit(0.1), usualLimit(0.25), usualLimit(1), usualLimit(6.5),
		{Cores: 0.5, Period: 25 * time.Millisecond}, {Cores: 0.5, Period: time.Second},
	} {
		for _, overhead := range []float64{1, 3} {
			turnCores, peak := pacedRun(limit, uint64(seed), overhead, 0)
			// The kernel pauses the process for about the excess, as a part of the period.
			if mean := turnCores * overhead; mean < 0.93*limit.Cores || mean > limit.Cores || peak > 1.15*limit.Cores {
				t.Errorf("%v with an overhead of %g: got %.3f cores, and %.3f in one period", limit, overhead, mean, peak)
			}
		}
	}
}

func TestOtherWorkCountsButDoesNotStarveTheTurns(t *testing.T) {
	const limit = 0.5
	for otherCores, want := range map[float64]float64{0.2: pacedPart*limit - 0.2, limit: pacedFloor * limit, 2: pacedFloor * limit} {
		if got, _ := pacedRun(usualLimit(limit), 1, 1, otherCores); got < 0.95*want || got > 1.05*want {
			t.Errorf("beside %g cores of other work: the turns got %.3f, want %.3f", otherCores, got, want)
		}
	}
}
