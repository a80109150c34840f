package epoch

import (
	"slices"
	"sort"
)

// FairShares divides total units among members that already have other[i] units of
// other kinds, so that their sums are as equal as possible. The remainder goes first
// to members whose wanted count exceeds their share, which saves moves.
func FairShares(total int, other, wanted []int) []int {
	shares := make([]int, len(other))
	fill := func(level int) (sum int) {
		for i := range shares {
			shares[i] = max(level-other[i], 0)
			sum += shares[i]
		}
		return sum
	}
	level := sort.Search(slices.Min(other)+total, func(level int) bool { return fill(level+1) > total })
	remainder := total - fill(level)
	for _, anyMember := range []bool{false, true} {
		for i := range shares {
			if remainder > 0 && other[i]+shares[i] == level && (anyMember || wanted[i] > shares[i]) {
				shares[i]++
				remainder--
			}
		}
	}
	return shares
}
