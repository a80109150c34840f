package policy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/tenant"
)

func TestPoolIndexAgreesWithSelectors(t *testing.T) {
	names := []string{"", "a", "b", "aa", "ab", "ba", "aab"}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		patterns := func() (all []Pattern) {
			for range r.IntN(3) {
				all = append(all, Pattern(names[r.IntN(len(names))]+"*"[:r.IntN(2)]))
			}
			return all
		}
		pools := make([]Pool, r.IntN(8))
		for i := range pools {
			pools[i].Selector = Selector{Users: patterns(), ClientIDs: patterns()}
		}
		index := NewPoolIndex(&Policy{Pools: pools})
		for _, user := range names {
			for _, clientID := range names {
				want := slices.IndexFunc(pools, func(p Pool) bool { return p.Matches(user, clientID) })
				if got, found := index.Find(user, clientID); found != (want >= 0) || found && got != want {
					t.Fatalf("pools %v, client %q %q: got %d, %t; want %d", pools, user, clientID, got, found, want)
				}
			}
		}
	}
}

// Comparing all pairs of this many pools would take minutes.
func TestWarningsOfManyPools(t *testing.T) {
	var p Policy
	for i := range 100_000 {
		name := fmt.Sprint(i)
		p.Pools = append(p.Pools, Pool{Name: name, Limits: tenant.DefaultLimits(), Users: []Pattern{"ops", Pattern(name)}})
	}
	p.Pools = append(p.Pools, Pool{Name: "last", Limits: tenant.DefaultLimits(), Users: []Pattern{"77"}, ClientIDs: []Pattern{"x*"}})
	want := []string{`pool "last": all of its clients belong to the earlier pool "77"`}
	if got := p.Warnings(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
