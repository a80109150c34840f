package server

import "time"

// Caps on the time that a socket call is charged to the request quota. Elapsed time
// cannot separate CPU time from waiting for the peer. Most reads wait, so their cap is
// their typical cost: 1 to 10 us plus 0.05 ns per byte on loopback. Writes rarely wait,
// so their cap is above their cost of 5 to 20 us plus 0.3 ns per byte.
const (
	readWork  = 5 * time.Microsecond
	writeWork = 25 * time.Microsecond
	byteWork  = time.Nanosecond
)

// maxWork returns the cap for one call that transfers the given bytes.
func maxWork(call time.Duration, bytes int) time.Duration {
	return call + time.Duration(bytes)*byteWork
}
