package storage

import "sync/atomic"

// Waiter is a delayed fetch. It is registered with the log of each partition in the
// fetch, and wakes once they have committed enough bytes or an event requires an
// immediate response.
type Waiter struct {
	// Committed is set before Log.Watch for a read_committed fetch. It ignores bytes
	// behind an open transaction and wakes when the oldest one ends.
	Committed bool

	missing atomic.Int64
	wake    chan struct{}
	relay   Relay // if set, the other fields are unused
}

// Relay watches a log across fetches, so that they need not read it until it changes.
type Relay interface {
	// Changed reports that the log has failed or that one of its offsets may have moved. It
	// returns the fetch that is waiting for the log now, which is notified as if it watched the
	// log itself. After a nil result, the log may stop calling. Changed runs under the log's
	// locks, so it must not block or use a log.
	Changed() *Waiter
}

// RelayTo makes a zero Waiter pass all notifications to r. Call it before Log.Watch.
func (w *Waiter) RelayTo(r Relay) { w.relay = r }

// target returns the waiter that receives a notification for w, or nil.
func (w *Waiter) target() *Waiter {
	if w.relay != nil {
		return w.relay.Changed()
	}
	return w
}

// NewWaiter returns a Waiter that wakes after missing more bytes.
func NewWaiter(missing int64) *Waiter {
	w := &Waiter{wake: make(chan struct{}, 1)}
	w.missing.Store(missing)
	return w
}

// Grew reports n newly committed bytes.
func (w *Waiter) Grew(n int64) {
	w = w.target()
	if w != nil && w.missing.Add(-n) <= 0 {
		w.Wake()
	}
}

// Wake ends the wait early, for example because the topic was deleted.
func (w *Waiter) Wake() {
	w = w.target()
	if w == nil {
		return
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// C returns a channel that is signaled when the wait ends.
func (w *Waiter) C() <-chan struct{} { return w.wake }
