package quota

import "time"

// Throttle is how long a client must wait after a charge. The zero value means no wait.
// It has no effect until a mute starts with it. It is four words long so that the
// compiler keeps it in registers.
type Throttle struct {
	bucket *bucket
	limit  *rateLimit // at the time of the charge
	paidAt int64      // ticks: when the debt of the request is paid
	at     int64      // ticks: time of the charge
}

// wait returns the throttle to announce, in ticks.
func (t Throttle) wait() int64 {
	if t.limit == nil {
		return 0
	}
	return min(t.paidAt-t.at, t.limit.maxThrottle)
}

// Millis returns the value for throttle_time_ms, rounded up.
func (t Throttle) Millis() int32 { return int32((t.wait() + msTicks - 1) / msTicks) }

// Muted reports whether the connection must be muted. A debt below one millisecond is
// not announced and carries over to the next charge.
func (t Throttle) Muted() bool { return t.bucket != nil }

// source returns the bucket that caused t, or nil.
func (t Throttle) source() *bucket { return t.bucket }

// Larger returns the longer of two throttles, or byRequest if they are equal. The debt
// behind the other one remains.
func Larger(byQuota, byRequest Throttle) Throttle {
	if byQuota.wait() > byRequest.wait() {
		return byQuota
	}
	return byRequest
}

// mutedConn is the connection that a bucketMute holds back.
type mutedConn interface {
	// Client returns the names by which a quota change selects it.
	Client() (user, clientID string)
	// IsCharged reports whether it is still charged to the bucket of the mute.
	IsCharged() bool
}

// bucketMute is an active throttle on one connection. Only that connection's goroutine may
// call its methods.
type bucketMute struct {
	conn    mutedConn
	bucket  *bucket
	limit   *rateLimit    // the last one that Remaining has seen
	paidAt  int64         // ticks: when the debt of the request is paid under limit
	until   int64         // ticks: when the mute ends, never later than announced
	changed chan struct{} // buffered; see Changed
	held    *holdEntry    // non-nil while it is queued by Join
	index   int32         // in muteSet.all, guarded by its mu
}

// start begins a mute for t. The caller must call Done.
func (m *bucketMute) start(t Throttle, conn mutedConn) {
	*m = bucketMute{conn: conn, bucket: t.bucket, limit: t.limit, paidAt: t.paidAt, until: t.at + t.wait(), changed: make(chan struct{}, 1)}
	m.bucket.muted.Add(1)
	m.bucket.meter.mutes.add(m)
}

// Remaining returns how much longer the mute lasts. It follows a raised limit but not a
// lowered one, and ends the mute if the connection is no longer charged to the bucket.
func (m *bucketMute) Remaining(now time.Time) time.Duration {
	at := m.bucket.meter.clock.ticks(now)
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
	return toDuration(wait)
}

func (m *bucketMute) follow(next *rateLimit) {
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
func (m *bucketMute) Changed() <-chan struct{} { return m.changed }

func (m *bucketMute) wake() {
	select {
	case m.changed <- struct{}{}:
	default: // already signaled
	}
}

// Done ends the mute. Call it once.
func (m *bucketMute) Done() {
	b := m.bucket
	if m.held != nil {
		b.meter.holds.remove(m)
	}
	tail := b.schedule.tail.Load()
	if b.muted.Add(-1) == 0 {
		b.schedule.reset(tail, m.until)
	}
	b.meter.mutes.remove(m)
}
