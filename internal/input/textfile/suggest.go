package textfile

import (
	"fmt"
	"strings"
)

// DidYouMean returns a parenthesized hint to append to an error: the known word
// closest to word, or fallback if none is close.
func DidYouMean(word string, known []string, fallback string) string {
	best, bestDistance := "", max(2, len(word)/3)+1
	for _, k := range known {
		d := len(word) - len(k) // a lower bound, which skips the comparison for huge inputs
		if d < bestDistance {
			d = distance(word, k)
		}
		if strings.HasPrefix(word, k+"-") || strings.HasPrefix(word, k+".") {
			d = min(d, 2) // --produce-rate for --produce
		}
		if d < bestDistance {
			best, bestDistance = k, d
		}
	}
	if best != "" {
		return fmt.Sprintf(" (did you mean %s?)", best)
	}
	if fallback != "" {
		return " (" + fallback + ")"
	}
	return ""
}

// IsTypo reports whether word differs from known by at most one edit.
func IsTypo(word, known string) bool { return len(word) <= len(known)+1 && distance(word, known) <= 1 }

// distance returns the optimal string alignment distance: the number of byte
// insertions, deletions, substitutions and transpositions that turn a into b.
func distance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
