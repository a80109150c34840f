package topicapi

import (
	"fmt"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
)

// A quadratic algorithm would take minutes on the largest request.
func TestDuplicateDetectionIsLinear(t *testing.T) {
	const n = request.MaxRequestItems
	names, parts := make([]string, n), make([]message.DeleteTopicsTopic, n)
	for i := range names {
		names[i] = fmt.Sprint(n + i/2) // each one twice
		parts[i].Name = &names[i]
	}
	if got := len(duplicateNames(names)); got != n/2 {
		t.Errorf("%d names are repeated, want %d", got, n/2)
	}
	distinct, again := 0, 0
	for range firstOccurrences(names) {
		distinct++
	}
	for _, gone := range rejectDuplicates(parts) {
		if gone.err == nil {
			t.Fatal("a duplicate name was not rejected")
		}
		if gone.duplicate {
			again++
		}
	}
	if distinct != n/2 || again != n/2 {
		t.Errorf("got %d distinct names and %d duplicates, want %d of each", distinct, again, n/2)
	}
}
