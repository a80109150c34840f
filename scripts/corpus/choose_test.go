package main

import (
	"slices"
	"testing"
)

func TestChoose(t *testing.T) {
	in := func(name string, size int, covers string) input {
		return input{name: name, text: make([]byte, size), covers: set(covers)}
	}
	for _, c := range []struct {
		name   string
		inputs []input
		known  string
		limit  int
		want   []string
	}{
		{"no inputs", nil, "a", 9, nil},
		{"nothing new", []input{in("x", 1, "ab")}, "abc", 9, nil},
		{"most new blocks first", []input{in("x", 1, "a"), in("y", 9, "abc"), in("z", 1, "d")}, "", 9, []string{"y", "z"}},
		{"ignores known blocks", []input{in("x", 9, "abcd"), in("y", 1, "de")}, "abc", 9, []string{"y"}},
		{"ignores blocks of chosen inputs", []input{in("x", 1, "abc"), in("y", 1, "bc"), in("z", 1, "cd")}, "", 9, []string{"x", "z"}},
		{"tie broken by size", []input{in("x", 3, "ab"), in("y", 2, "ab"), in("z", 4, "ab")}, "", 9, []string{"y"}},
		{"tie broken by name", []input{in("y", 2, "ab"), in("x", 2, "ab")}, "", 9, []string{"x"}},
		{"at the size threshold", []input{in("x", maxSmallInput, "abc"), in("y", 1, "ab")}, "", 9, []string{"x"}},
		{"large input covers the remainder", []input{in("x", maxSmallInput+1, "abcd"), in("y", 1, "ab"), in("z", 1, "c")}, "", 9, []string{"y", "z", "x"}},
		{"redundant large input", []input{in("x", maxSmallInput+1, "abc"), in("y", 1, "ab"), in("z", 1, "c")}, "", 9, []string{"y", "z"}},
		{"stops at the limit", []input{in("x", 1, "a"), in("y", 1, "bcd"), in("z", 1, "ef")}, "", 2, []string{"y", "z"}},
		{"limit applies to large inputs", []input{in("x", maxSmallInput+1, "abc"), in("y", 1, "d")}, "", 1, []string{"y"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			known := set(c.known)
			var got []string
			for _, in := range choose(c.inputs, known, c.limit) {
				got = append(got, in.name)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if len(known) != len(c.known) {
				t.Errorf("choose modified known: %v", known)
			}
		})
	}
}

// set returns one block per letter.
func set(letters string) blocks {
	all := blocks{}
	for _, r := range letters {
		all[block(r)] = true
	}
	return all
}
