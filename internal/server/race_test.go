//go:build race

package server

// raceEnabled disables memory checks, since the race detector multiplies memory use.
const raceEnabled = true
