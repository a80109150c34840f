// Package sorted provides immutable lists that are cheap to change and to search by prefix.
package sorted

import "slices"

// maxChunk bounds the items that a change copies, apart from the list of chunks.
const maxChunk = 256

// List is an immutable list in ascending order. It is stored in chunks, none of them empty,
// so that a changed copy shares all but one with the original. The zero value is empty.
//
// A B-tree library does not fit. google/btree 1.1.3 needs an item to search for, which costs
// every authorization an allocation per lookup, and its Clone writes to the original, which
// concurrent drafts of the metadata share. With 10,000 items its lookups took at least 1.5 times
// as long, and its changes 0.7 times.
//
// Each method takes a position: a function that returns a negative number for the items before
// it, 0 for the item at it, and a positive number for those after it.
type List[T any] [][]T

// New returns a list of items that are in order. It keeps the slice.
func New[T any](items []T) List[T] { return slices.Collect(slices.Chunk(items, maxChunk)) }

// search returns where the item at a position is or would be. s must not be empty.
func (s List[T]) search(at func(T) int) (chunk, i int, found bool) {
	chunk, _ = slices.BinarySearchFunc(s[:len(s)-1], 0, func(items []T, _ int) int { return at(items[len(items)-1]) })
	i, found = slices.BinarySearchFunc(s[chunk], 0, func(item T, _ int) int { return at(item) })
	return chunk, i, found
}

// Get returns the item at a position.
func (s List[T]) Get(at func(T) int) (item T, found bool) {
	if len(s) == 0 {
		return item, false
	}
	chunk, i, found := s.search(at)
	if found {
		item = s[chunk][i]
	}
	return item, found
}

// With returns a copy that has item at a position.
func (s List[T]) With(at func(T) int, item T) List[T] {
	if len(s) == 0 {
		return List[T]{{item}}
	}
	chunk, i, found := s.search(at)
	after := s[chunk][i:]
	if found {
		after = after[1:]
	}
	items := slices.Concat(s[chunk][:i], []T{item}, after)
	if len(items) > maxChunk {
		half := len(items) / 2
		return s.replace(chunk, slices.Clone(items[:half]), slices.Clone(items[half:]))
	}
	return s.replace(chunk, items)
}

// Without returns a copy that has no item at a position.
func (s List[T]) Without(at func(T) int) List[T] {
	if len(s) == 0 {
		return s
	}
	chunk, i, found := s.search(at)
	switch {
	case !found:
		return s
	case len(s[chunk]) == 1:
		return s.replace(chunk)
	}
	return s.replace(chunk, slices.Concat(s[chunk][:i], s[chunk][i+1:]))
}

func (s List[T]) replace(chunk int, by ...[]T) List[T] {
	return slices.Concat(s[:chunk], by, s[chunk+1:])
}

// Ascend calls visit for the items from a position on, until it returns false.
func (s List[T]) Ascend(at func(T) int, visit func(T) bool) {
	if len(s) == 0 {
		return
	}
	chunk, i, _ := s.search(at)
	for _, items := range s[chunk:] {
		for _, item := range items[i:] {
			if !visit(item) {
				return
			}
		}
		i = 0
	}
}

// Descend calls visit for the items before a position, nearest first, until it returns false.
func (s List[T]) Descend(at func(T) int, visit func(T) bool) {
	if len(s) == 0 {
		return
	}
	chunk, i, _ := s.search(at)
	items := s[chunk][:i]
	for {
		for _, item := range slices.Backward(items) {
			if !visit(item) {
				return
			}
		}
		if chunk == 0 {
			return
		}
		chunk--
		items = s[chunk]
	}
}
