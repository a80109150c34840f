package soak

import (
	"os"
	"testing"
)

var (
	// On is true in both kinds of soak. It turns on slow tests and large variants.
	On = os.Getenv("SOAK") != ""
	// Long is true in the long soak.
	Long = os.Getenv("SOAK") == "long"
)

// Only leaves a test to the soak.
func Only(t testing.TB) {
	t.Helper()
	if !On {
		t.Skip("set SOAK=1")
	}
}

// NeverRaced skips a test under -short, which the race detector uses. It is for long simulations,
// huge inputs and comparisons with releases, whose paths other tests take too.
func NeverRaced(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}

// RacedInSoak is NeverRaced, except in the race part of the soak. It is for a test that repeats
// many times what others do once. Call it in the test function, where scripts/race.sh looks for it.
func RacedInSoak(t testing.TB) {
	t.Helper()
	if os.Getenv("SLOW") != "1" {
		NeverRaced(t)
	}
}

// Runs returns how often a random test runs: normal times outside a soak, long times in the
// long one, and a tenth of that in the default one.
func Runs(normal, long uint64) uint64 {
	switch {
	case Long:
		return long
	case On:
		return max(normal, long/10)
	}
	return normal
}
