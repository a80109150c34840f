package sorted

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestNamesAgreeWithAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	var names Names
	model := map[string]bool{}
	for range 100 {
		for range 50 {
			added, removed := fmt.Sprint(rng.IntN(3000)), fmt.Sprint(rng.IntN(3000))
			names = names.With(added).Without(removed)
			model[added] = true
			delete(model, removed)
		}
		prefix := fmt.Sprint(100 + rng.IntN(900))[:rng.IntN(4)]
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
		if got := slices.Collect(names.Within(prefix)); !slices.Equal(got, want) || names.Count(prefix) != len(want) {
			t.Fatalf("prefix %q: got %v, counted as %d, want %v", prefix, got, names.Count(prefix), want)
		}
	}
}

func TestMatchingVisitsOnlyItsRanges(t *testing.T) {
	var items []string
	for i := range 100 {
		items = append(items, slices.Repeat([]string{fmt.Sprint(i)}, 300)...) // equal names span chunks
	}
	slices.Sort(items)
	visits := 0
	matching := New(items).Matching(func(name string) string {
		visits++
		return name
	}, "1", "5*", "x")
	if got, want := len(slices.Collect(matching)), 12*300; got != want || visits > want+100 {
		t.Errorf("got %d items in %d visits, want %d of each", got, visits, want)
	}
	for range matching {
		break // panics if the next pattern is still yielded
	}
}
