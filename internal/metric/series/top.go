package series

import "slices"

// Top selects the first n items in some order. It holds at most 2n items, and discards
// most others after one comparison.
type Top[T any] struct {
	n       int
	compare func(a, b T) int
	discard func(T)
	items   []T
	full    bool // items[:n] is sorted, so items[n-1] is the cutoff
}

// NewTop returns an empty Top in the order of compare.
func NewTop[T any](n int, compare func(a, b T) int) *Top[T] {
	return &Top[T]{n: n, compare: compare, discard: func(T) {}}
}

// Add offers an item.
func (t *Top[T]) Add(item T) {
	if t.n == 0 || t.full && t.compare(item, t.items[t.n-1]) >= 0 {
		t.discard(item)
		return
	}
	t.items = append(t.items, item)
	if len(t.items)/2 >= t.n {
		t.Sorted()
		t.full = true
	}
}

// Sorted returns the selected items in order.
func (t *Top[T]) Sorted() []T {
	slices.SortFunc(t.items, t.compare)
	kept := min(t.n, len(t.items))
	for _, item := range t.items[kept:] {
		t.discard(item)
	}
	t.items = t.items[:kept]
	return t.items
}
