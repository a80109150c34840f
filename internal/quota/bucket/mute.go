package bucket

import (
	"time"
)

// Conn is the connection that a Mute holds back.
type Conn interface {
	// Client returns the names by which a quota change selects it.
	Client() (user, clientID string)
	// IsCharged reports whether it is still charged to the bucket of the mute.
	IsCharged() bool
}

// Mute is an active throttle on one connection. Only that connection's goroutine may
// call its methods.
type Mute struct {
	conn    Conn
	bucket  *Bucket
	limit   *rateLimit    // the last one that Remaining has seen; nil after Done
	paidAt  int64         // ticks: when the debt of the request is paid under limit
	until   int64         // ticks: when the mute ends, never later than announced
	changed chan struct{} // buffered; see Changed
	held    *holdEntry    // non-nil while it is queued by Join
	index   int32         // in muteSet.all, guarded by its mu

	// Its place in the queue of Join, which is still needed after the release.
	queue   *holdQueue
	number  uint64
	hadTurn bool // it was released, and did not just leave
}

// Start begins a mute for t. The caller must call Done.
func (m *Mute) Start(t Throttle, conn Conn) {
	*m = Mute{conn: conn, bucket: t.bucket, limit: t.limit, paidAt: t.paidAt, until: t.at + t.Wait(), changed: make(chan struct{}, 1)}
	m.bucket.muted.Add(1)
	m.bucket.meter.mutes.add(m)
}

// Remaining returns how much longer the mute lasts. It follows a raised limit but not a
// lowered one, and ends the mute if the connection is no longer charged to the bucket.
func (m *Mute) Remaining(now time.Time) time.Duration {
	if m.limit == nil {
		return 0
	}
	at := m.bucket.meter.clock.Ticks(now)
	for next := m.limit.next.Load(); next != nil; next = m.limit.next.Load() {
		m.follow(next)
	}
	wait := m.until - at
	switch {
	case wait <= 0 && m.held == nil:
	case !m.conn.IsCharged():
		m.until, wait = at, 0
	case m.held != nil && !m.limit.isUnlimited():
		wait = m.bucket.meter.holds.remaining(m, at)
	}
	return ToDuration(wait)
}

func (m *Mute) follow(next *rateLimit) {
	if !m.limit.isUnlimited() && m.paidAt-next.since > 0 {
		m.paidAt = m.limit.rescale(next, m.paidAt, next.since)
	}
	if m.paidAt-m.until < 0 {
		m.until = m.paidAt
	}
	if m.held != nil {
		m.held.perUnit = min(m.held.perUnit, next.perUnit)
	}
	m.limit = next
}

// Changed receives a value when the result of Remaining may have changed.
func (m *Mute) Changed() <-chan struct{} { return m.changed }

func (m *Mute) wake() {
	select {
	case m.changed <- struct{}{}:
	default: // already signaled
	}
}

// Done ends the mute. Call it once.
func (m *Mute) Done() {
	b := m.bucket
	if m.held != nil {
		b.meter.holds.remove(m)
	}
	tail := b.schedule.tail.Load()
	if b.muted.Add(-1) == 0 {
		b.schedule.reset(tail, m.until)
	}
	b.meter.mutes.remove(m)
	m.limit = nil // a mute that is kept for PassTurn must not retain the chain of limits
}
