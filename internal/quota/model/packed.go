package model

import (
	"slices"
	"strings"
	"unique"
)

// Packed is an immutable, compact form of Limits, sorted by key and with interned keys.
// Even a small map takes about 256 bytes, and there can be tens of thousands of
// overrides.
type Packed []Value

// Pack returns nil if l is empty.
func Pack(l Limits) Packed {
	if len(l) == 0 {
		return nil
	}
	p := make(Packed, 0, len(l))
	for key, v := range l {
		p = append(p, Value{Key: unique.Make(key).Value(), Value: v})
	}
	slices.SortFunc(p, func(a, b Value) int { return strings.Compare(a.Key, b.Key) })
	return p
}

// Get returns the value of a key.
func (p Packed) Get(key string) (float64, bool) {
	for i := range p {
		if p[i].Key == key {
			return p[i].Value, true
		}
	}
	return 0, false
}

// Limits returns p as a new map, or nil if p is empty.
func (p Packed) Limits() Limits {
	if len(p) == 0 {
		return nil
	}
	l := make(Limits, len(p))
	for _, v := range p {
		l[v.Key] = v.Value
	}
	return l
}
