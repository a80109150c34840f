package peaks

import "math"

// level is a rate in two bytes, on a logarithmic scale. 0 is no traffic.
type level uint16

const (
	stepsPerDoubling = 1024
	lowestDoubling   = -10 // of a byte per second
)

var mantissas = func() (m [stepsPerDoubling]float64) {
	for i := range m {
		m[i] = math.Exp2(float64(i)/stepsPerDoubling + lowestDoubling)
	}
	return m
}()

// levelOf rounds a positive rate up.
func levelOf(rate float64) level {
	return level(min(max(math.Ceil((math.Log2(rate)-lowestDoubling)*stepsPerDoubling), 1), math.MaxUint16))
}

// most returns the highest rate of the level.
func (l level) most() float64 {
	if l == 0 {
		return 0
	}
	return mantissas[l%stepsPerDoubling] * float64(uint64(1)<<(l/stepsPerDoubling))
}

// least returns a rate below all of the level.
func (l level) least() float64 { return (max(l, 1) - 1).most() }
