// Package fairshare divides a capacity by weighted max-min fairness. It has no
// state and no units, so claimants can be tenants of a broker or brokers of a cluster.
package fairshare

import (
	"cmp"
	"slices"
	"sort"
)

// Claim is a request for part of a capacity.
type Claim struct {
	Weight float64 // positive and finite
	Demand float64 // not negative; may be infinite
}

// Share is the result for one Claim.
type Share struct {
	// Granted is the fair allocation. The grants add up to the capacity or to the
	// total demand, whichever is smaller.
	Granted float64
	// Ceiling is what the claimant would be granted if its demand were infinite. It
	// is never less than its weight's part of the capacity.
	Ceiling float64
}

// Allocate returns a Share for each claim, in the same order, in O(n log n) time.
func Allocate(capacity float64, claims []Claim) []Share {
	ranks := rankClaims(capacity, claims)
	shares := make([]Share, len(claims))
	for i, r := range ranks[:len(claims)] {
		// level is the allocation per unit of weight if the first k claims, other
		// than r, are met in full and the others divide the rest.
		level := func(k int) float64 {
			rest, weight := capacity-ranks[k].demandBefore, ranks[k].weightFrom
			if i < k {
				rest, weight = rest+r.Demand, weight+r.Weight
			}
			return rest / weight
		}
		met := sort.Search(len(claims), func(k int) bool { return level(k) < ranks[k].perWeight })
		ceiling := r.Weight * level(met)
		shares[r.index] = Share{Granted: min(r.Demand, ceiling), Ceiling: ceiling}
	}
	return shares
}

// rank is a claim in the order of demand per weight.
type rank struct {
	Claim
	index        int // in the input
	perWeight    float64
	demandBefore float64 // of all earlier ranks
	weightFrom   float64 // of this and all later ranks
}

// rankClaims sorts the claims and appends a sentinel that holds the total demand.
func rankClaims(capacity float64, claims []Claim) []rank {
	n := len(claims)
	ranks := make([]rank, n+1)
	for i, c := range claims {
		c.Demand = min(c.Demand, capacity)
		ranks[i] = rank{Claim: c, index: i, perWeight: c.Demand / c.Weight}
	}
	slices.SortFunc(ranks[:n], func(a, b rank) int { return cmp.Compare(a.perWeight, b.perWeight) })
	for i := range n {
		ranks[i+1].demandBefore = ranks[i].demandBefore + ranks[i].Demand
		ranks[n-1-i].weightFrom = ranks[n-i].weightFrom + ranks[n-1-i].Weight
	}
	return ranks
}
