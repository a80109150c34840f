package series

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAssignMatchesFullSort(t *testing.T) {
	items := rand.New(rand.NewPCG(1, 2)).Perm(100)
	sorted := slices.Sorted(slices.Values(items))
	for _, n := range []int{0, 1, 7, 50, 100, 101} {
		var folded []int
		own := Assign(n, slices.Values(items), cmp.Compare[int], func(i int) { folded = append(folded, i) })
		slices.Sort(folded)
		if n = min(n, 100); !slices.Equal(own, sorted[:n]) || !slices.Equal(folded, sorted[n:]) {
			t.Errorf("n=%d: got %v, and folded %v", n, own, folded)
		}
	}
}

type count int

func (c count) Plus(o count) count  { return c + o }
func (c count) Minus(o count) count { return c - o }

func TestCounterCountsEverythingOnce(t *testing.T) {
	var c Counter[count]
	var other count
	c.Update(1, false, &other)
	c.Update(11, true, &other)
	c.Update(111, false, &other)
	if c.Own != 10 || other != 101 {
		t.Errorf("got %d and %d under the shared label, want 10 and 101", c.Own, other)
	}
}
