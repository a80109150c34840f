package sorted

import (
	"iter"
	"slices"
	"strings"
)

// Matching yields the items of each pattern in turn, and visits no others. A pattern is a name, or
// a prefix followed by "*". The list must be in the order of nameOf, in which items may be equal.
func (s List[T]) Matching(nameOf func(T) string, patterns ...string) iter.Seq[T] {
	return func(yield func(T) bool) {
		more := true
		for _, pattern := range patterns {
			text, isPrefix := strings.CutSuffix(pattern, "*")
			s.Ascend(func(item T) int { return strings.Compare(nameOf(item), text) }, func(item T) bool {
				rest, begins := strings.CutPrefix(nameOf(item), text)
				matches := begins && (isPrefix || rest == "")
				if matches {
					more = yield(item)
				}
				return matches && more
			})
			if !more {
				return
			}
		}
	}
}

// Names is an immutable set of strings. The zero value is empty.
type Names struct{ list List[string] }

// NewNames returns the set of distinct names.
func NewNames(names iter.Seq[string]) Names { return Names{New(slices.Sorted(names))} }

// With returns a copy that has name.
func (n Names) With(name string) Names { return Names{n.list.With(atName(name), name)} }

// Without returns a copy that lacks name.
func (n Names) Without(name string) Names { return Names{n.list.Without(atName(name))} }

// Matching is List.Matching for names.
func (n Names) Matching(patterns ...string) iter.Seq[string] {
	return n.list.Matching(func(name string) string { return name }, patterns...)
}

// Within yields the names that begin with prefix, in order.
func (n Names) Within(prefix string) iter.Seq[string] { return n.Matching(prefix + "*") }

// Count returns the number of names that begin with prefix.
func (n Names) Count(prefix string) (count int) {
	for range n.Within(prefix) {
		count++
	}
	return count
}

func atName(name string) func(string) int {
	return func(other string) int { return strings.Compare(other, name) }
}
