package quota

import "slices"

// topN selects the first n items in the order of compare. It holds at most 2n
// items, and discards most others after one comparison.
type topN[T any] struct {
	n       int
	compare func(a, b T) int
	items   []T
	full    bool // items[:n] is sorted, so items[n-1] is the cutoff
}

func (t *topN[T]) add(item T) {
	if t.n == 0 || t.full && t.compare(item, t.items[t.n-1]) >= 0 {
		return
	}
	t.items = append(t.items, item)
	if len(t.items)/2 >= t.n {
		t.items, t.full = t.sorted(), true
	}
}

// sorted returns the selected items in order.
func (t *topN[T]) sorted() []T {
	slices.SortFunc(t.items, t.compare)
	return t.items[:min(t.n, len(t.items))]
}
