package topicapi

import (
	"iter"

	"kaasd/internal/kafka"
)

// firstOccurrences yields the index of the first occurrence of each name.
func firstOccurrences(names []string) iter.Seq[int] {
	return func(yield func(int) bool) {
		seen := make(map[string]bool, len(names))
		for i, name := range names {
			if !seen[name] && !yield(i) {
				return
			}
			seen[name] = true
		}
	}
}

// duplicateNames returns the names that occur more than once.
func duplicateNames(names []string) map[string]bool {
	seen, duplicates := map[string]bool{}, map[string]bool{}
	for _, name := range names {
		if seen[name] {
			duplicates[name] = true
		}
		seen[name] = true
	}
	return duplicates
}

func errDuplicateTopic(topic string) error {
	return kafka.Errorf(kafka.InvalidRequest, "topic %q appears more than once in the request", topic)
}
