package policy

import (
	"slices"

	"kaasd/internal/tenant/stored"
)

// PoolIndex finds the pool of a client without visiting every pool. It is immutable.
type PoolIndex struct {
	stored           *stored.Set
	users, clientIDs patternIndex // of the file's pools
}

// NewPoolIndex indexes the pools of a policy by position.
func NewPoolIndex(p *Policy) *PoolIndex {
	x := &PoolIndex{stored: p.Stored, users: newPatternIndex(), clientIDs: newPatternIndex()}
	for i, pool := range p.Pools {
		if pool.Stored == nil && len(pool.Users)+len(pool.ClientIDs) > 0 {
			x.users.add(i, orAll(pool.Users))
			x.clientIDs.add(i, orAll(pool.ClientIDs))
		}
	}
	return x
}

// Find returns the position of the first pool that selects a client.
func (x *PoolIndex) Find(user, clientID string) (int, bool) {
	if i, found := storedPosition(x.stored, x.stored.OfUser(user)); found {
		return i, true
	}
	return firstInAll([]positions{x.users.find(user), x.clientIDs.find(clientID)})
}

// findCovering returns the position of the first pool that selects every client of s.
func (x *PoolIndex) findCovering(s *Selector) (int, bool) {
	var sets []positions
	// As a name, "etl-*" matches exactly the patterns that cover it.
	for _, p := range orAll(s.Users) {
		sets = append(sets, x.users.find(string(p)))
	}
	for _, p := range orAll(s.ClientIDs) {
		sets = append(sets, x.clientIDs.find(string(p)))
	}
	return firstInAll(sets)
}

func orAll(patterns []Pattern) []Pattern {
	if len(patterns) == 0 {
		return []Pattern{"*"}
	}
	return patterns
}

// patternIndex maps names and prefixes to the ascending positions of their pools.
type patternIndex struct {
	exact, prefixes map[string][]int
	lengths         []int // of the prefixes, ascending
}

func newPatternIndex() patternIndex {
	return patternIndex{exact: map[string][]int{}, prefixes: map[string][]int{}}
}

func (x *patternIndex) add(position int, patterns []Pattern) {
	for _, p := range patterns {
		text, isPrefix := p.Prefix()
		if !isPrefix {
			x.exact[text] = append(x.exact[text], position)
			continue
		}
		x.prefixes[text] = append(x.prefixes[text], position)
		if i, found := slices.BinarySearch(x.lengths, len(text)); !found {
			x.lengths = slices.Insert(x.lengths, i, len(text))
		}
	}
}

// find returns the pools that have a pattern for name.
func (x *patternIndex) find(name string) positions {
	var found positions
	found.add(x.exact[name])
	for _, n := range x.lengths {
		if n > len(name) {
			break
		}
		found.add(x.prefixes[name[:n]])
	}
	return found
}

// positions is a union of ascending lists.
type positions struct {
	lists [][]int
	size  int
}

func (p *positions) add(list []int) {
	if len(list) > 0 {
		p.lists = append(p.lists, list)
		p.size += len(list)
	}
}

func (p *positions) has(position int) bool {
	return slices.ContainsFunc(p.lists, func(list []int) bool {
		_, found := slices.BinarySearch(list, position)
		return found
	})
}

// firstInAll returns the lowest position that every set has. It reorders sets, to visit
// only the positions of the smallest and to fail early.
func firstInAll(sets []positions) (first int, found bool) {
	slices.SortFunc(sets, func(a, b positions) int { return a.size - b.size })
	for _, list := range sets[0].lists {
		for _, position := range list {
			if found && position >= first {
				break
			}
			if !slices.ContainsFunc(sets[1:], func(set positions) bool { return !set.has(position) }) {
				first, found = position, true
			}
		}
	}
	return first, found
}
