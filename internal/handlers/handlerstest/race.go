//go:build race

package handlerstest

// RaceEnabled reports whether the race detector is enabled.
const RaceEnabled = true
