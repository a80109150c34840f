package fetch

import (
	"slices"

	"kaasd/internal/limit"
)

// maxSpareLen is the longest slice that is reused.
const maxSpareLen = 1024

// spareSlices recycles slices that a fetch needs only between its waits. A waiting fetch must hold
// none, because no budget counts their capacity.
type spareSlices[T any] struct{ free limit.FreeList[[]T] }

// get returns an empty slice with capacity for n elements.
func (s *spareSlices[T]) get(n int) *[]T {
	slice := s.free.Get()
	*slice = slices.Grow(*slice, n)
	return slice
}

// put takes back a slice of which up to n elements were used. It clears them, so that they retain nothing.
func (s *spareSlices[T]) put(slice *[]T, n int) {
	if n <= maxSpareLen {
		clear((*slice)[:n])
		s.free.Put(slice)
	}
}
