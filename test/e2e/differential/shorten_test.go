//go:build e2e

package differential

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A failure is a history with a mismatch.
type failure struct {
	history      history
	kafka, kaasd []observation
	mismatch     *mismatch
}

func (f failure) String() string { return format(f.history, f.kafka, f.mismatch) }

// steps returns the steps that lead to the mismatch.
func (f failure) steps() []step { return f.history.steps[:f.mismatch.step()+1] }

// candidatesPerRound is the number of shorter histories that run side by side.
const candidatesPerRound = 24

// shorten returns the shortest history with the same kind of mismatch that it finds in the
// given time.
func shorten(t *testing.T, kafka, subject *system, f failure, limit time.Duration) failure {
	deadline := time.Now().Add(limit)
	attempt := func(candidates ...history) (improved bool) {
		for _, found := range runAndCompare(t, kafka, []*system{subject}, candidates)[0].failures {
			if found.mismatch.kind() == f.mismatch.kind() && len(found.steps()) < len(f.steps()) {
				f = found
				improved = true
			}
		}
		return improved
	}

	// Interruptions make every round slow, so first try without them.
	if slices.ContainsFunc(f.steps(), step.interrupts) {
		attempt(history{f.history.seed, slices.DeleteFunc(slices.Clone(f.steps()), step.interrupts)})
	}
	r := rand.New(rand.NewPCG(f.history.seed, 1))
	for misses := 0; misses < 2 && time.Now().Before(deadline); {
		candidates := make([]history, candidatesPerRound)
		for i := range candidates {
			keep := 0.3 + 0.6*float64(i)/candidatesPerRound
			candidates[i] = history{f.history.seed, subset(r, f.steps(), keep)}
		}
		if !attempt(candidates...) {
			misses++
		}
	}
	return f
}

// subset keeps the first and the last step, the interruptions, and a share of the others.
func subset(r *rand.Rand, steps []step, keep float64) (kept []step) {
	for i, st := range steps {
		required := i == 0 || i == len(steps)-1 || st.interrupts() || st.action == awaitExpiry
		if required || r.Float64() < keep {
			kept = append(kept, st)
		}
	}
	return kept
}
