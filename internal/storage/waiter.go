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
}

// NewWaiter returns a Waiter that wakes after missing more bytes.
func NewWaiter(missing int64) *Waiter {
	w := &Waiter{wake: make(chan struct{}, 1)}
	w.missing.Store(missing)
	return w
}

// Grew reports n newly committed bytes.
func (w *Waiter) Grew(n int64) {
	if w.missing.Add(-n) <= 0 {
		w.Wake()
	}
}

// Wake ends the wait early, for example because the topic was deleted.
func (w *Waiter) Wake() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// C returns a channel that is signaled when the wait ends.
func (w *Waiter) C() <-chan struct{} { return w.wake }
