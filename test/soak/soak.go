// Package soak tells a test how long it may run. "make soak" sets SOAK=1, and "make soak-long"
// sets SOAK=long.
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
