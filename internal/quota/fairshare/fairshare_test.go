package fairshare

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// progressiveFilling is the definition of max-min fairness: divide what is left among
// the unsatisfied claims, and repeat.
func progressiveFilling(left float64, claims []Claim) []float64 {
	granted := make([]float64, len(claims))
	for range claims {
		weight, round := 0.0, left
		for i, c := range claims {
			if granted[i] < c.Demand {
				weight += c.Weight
			}
		}
		for i, c := range claims {
			if old := granted[i]; old < c.Demand {
				granted[i] = min(c.Demand, old+round*c.Weight/weight)
				left -= granted[i] - old
			}
		}
	}
	return granted
}

func TestAllocateMatchesProgressiveFilling(t *testing.T) {
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		capacity := math.Pow(10, 9*r.Float64())
		claims := make([]Claim, r.IntN(16))
		for i := range claims {
			weights := []float64{1, 1, 3, 0.001, 1e6, 0.1 + r.Float64()}
			demands := []float64{0, math.Inf(1), capacity / 4, capacity * r.Float64(), capacity * r.Float64() / 20}
			claims[i] = Claim{weights[r.IntN(len(weights))], demands[r.IntN(len(demands))]}
		}
		granted := progressiveFilling(capacity, claims)
		for i, got := range Allocate(capacity, claims) {
			greedy := slices.Clone(claims)
			greedy[i].Demand = math.Inf(1)
			want := Share{granted[i], progressiveFilling(capacity, greedy)[i]}
			if !(math.Abs(got.Granted-want.Granted)+math.Abs(got.Ceiling-want.Ceiling) < 1e-9*capacity && got.Ceiling > 0) {
				t.Fatalf("seed %d, claim %d of %v: got %v, want %v", seed, i, claims, got, want)
			}
		}
	}
}
