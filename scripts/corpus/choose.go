package main

import (
	"cmp"
	"maps"
)

// block identifies a basic block in a coverage profile by file and position range.
type block string

type blocks map[block]bool

// input is a fuzz corpus file.
type input struct {
	name   string
	text   []byte // in Go's corpus file format
	covers blocks
}

// maxSmallInput is the size above which an input is chosen only for blocks that no small
// input covers.
const maxSmallInput = 4 << 10

// choose greedily picks up to limit inputs to cover the blocks missing from known. Ties
// go to the smaller input.
func choose(inputs []input, known blocks, limit int) []input {
	covered := maps.Clone(known)
	var chosen []input
	for _, large := range []bool{false, true} {
		for len(chosen) < limit {
			best, gain := bestInput(inputs, covered, large)
			if gain == 0 {
				break
			}
			chosen = append(chosen, best)
			maps.Copy(covered, best.covers)
		}
	}
	return chosen
}

// bestInput returns the input of the given size class that covers the most new blocks,
// and their number.
func bestInput(inputs []input, covered blocks, large bool) (best input, gain int) {
	for _, in := range inputs {
		if (len(in.text) > maxSmallInput) != large {
			continue
		}
		n := in.covers.countMissingFrom(covered)
		if c := cmp.Or(cmp.Compare(gain, n), cmp.Compare(len(in.text), len(best.text)), cmp.Compare(in.name, best.name)); c < 0 {
			best, gain = in, n
		}
	}
	return best, gain
}

// countMissingFrom counts the blocks that are not in other.
func (b blocks) countMissingFrom(other blocks) int {
	n := 0
	for k := range b {
		if !other[k] {
			n++
		}
	}
	return n
}
