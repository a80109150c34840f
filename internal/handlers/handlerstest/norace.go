//go:build !race

package handlers

// raceEnabled reports whether the race detector is enabled.
const raceEnabled = false
