package request

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestMoveWaitsStayWithinTheAllowance(t *testing.T) {
	const step = 50 * time.Millisecond
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var w moveWaits
		var ends []time.Time // of the running waits
		var waited []int     // 1 for each step with a wait
		total := 0
		for now := time.Unix(0, 0); len(waited) < 2000; now = now.Add(step) {
			ends = slices.DeleteFunc(ends, func(end time.Time) bool {
				if end.After(now) {
					return false
				}
				w.end(now)
				return true
			})
			if random.IntN(8) == 0 && w.allowsMore(now) {
				ends = append(ends, now.Add(min(w.begin(now).Sub(now), step*time.Duration(1+random.IntN(20)))))
			}
			waited = append(waited, min(len(ends), 1))
			total += min(len(ends), 1)
			var inPeriod time.Duration
			for _, n := range waited[max(0, len(waited)-int(movePeriod/step)):] {
				inPeriod += time.Duration(n) * step
			}
			if inPeriod > MoveAllowance || len(w.recent) > 11 {
				t.Fatalf("seed %d: waited %v in a period, with %d entries", seed, inPeriod, len(w.recent))
			}
		}
		if got := time.Duration(total) * step; got < 7*MoveAllowance {
			t.Errorf("seed %d: waited %v in ten periods, want most of the allowance", seed, got)
		}
	}
}
