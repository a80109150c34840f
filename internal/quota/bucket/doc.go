// Package bucket implements the token bucket that all quotas and shared limits use. A
// bucket does not know its owner. Charging takes no lock, and times are in ticks; see Clock.
//
// # Balance
//
// The balance is one atomic value, zeroAt: the time at which it is zero.
//
//	now - burst       zeroAt       now            now        zeroAt
//	     |---------------|----------|      or      |-----------|
//	    full                credit                      debt
//
// A charge raises zeroAt to at least now - burst and adds its cost. The throttle
// is zeroAt - now; below one millisecond it is not announced and the debt
// remains. Byte charges always succeed and the balance is not clamped at zero, so
// N connections share the rate instead of each getting it. Under full load, the
// total charged equals burst + rate x (time until the last throttle ends).
// Bucket.Join keeps clients from evading throttles by reconnecting.
//
// A rate change swaps the bucket's immutable rateLimit and rescales zeroAt to
// preserve the debt in bytes. The caller then wakes the affected mutes; see
// Mute.Remaining.
//
// # Fetch
//
// A fetch reserves bytes before it reads (Take) and settles when it knows the
// size of its response (Settle). The first batch is always returned whole, and
// any excess becomes debt.
//
// Throttled fetches of one bucket are scheduled round-robin. Each connection gets
// a time slot long enough to earn one batch, and may fetch until it is used up.
// Consumers therefore return one at a time and find credit. An unused slot becomes
// credit for the following ones. The announced throttle is the wait for the slot,
// in steps of at most 5 s, and never less than the debt. See Slot.Firm for a
// connection under several limits. A consumer that uses little takes no slot; see
// fetch_quiet.go.
//
//	credit   ...debt|   slot of A   |   slot of B   |   slot of A   |
//	fetch                     A               B               A
//
// # Lock order
//
// holdQueues.mu comes before muteSet.mu and Meter.flushMu.
package bucket
