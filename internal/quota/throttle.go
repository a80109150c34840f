package quota

import "time"

// Throttle is how long a client must wait after a charge. The zero value means no wait.
// It has no effect until it is passed to Client.Mute. It is four words long so that the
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

// Larger returns the longer of two throttles, or byRequest if they are equal. The debt
// behind the other one remains.
func Larger(byQuota, byRequest Throttle) Throttle {
	if byQuota.wait() > byRequest.wait() {
		return byQuota
	}
	return byRequest
}

// Mute counts t as announced and starts muting the connection. The caller must call Done
// on the result, which is nil if t does not mute.
func (c *Client) Mute(t Throttle) *Mute {
	if !t.Muted() {
		return nil
	}
	t.bucket.announce(t)
	return c.mute(t)
}

func (c *Client) mute(t Throttle) *Mute {
	m := &Mute{client: c, bucket: t.bucket, limit: t.limit, paidAt: t.paidAt, until: t.at + t.wait(), changed: make(chan struct{}, 1)}
	m.bucket.muted.Add(1)
	m.bucket.meter.mutes.add(m)
	k := t.bucket.meter.kind
	c.record.throttledKind.Store(uint32(k))
	if k < directions {
		c.record.throttledBy[k].Store(t.limit.shared)
	}
	m.updateTraffic((*traffic).beginMute)
	return m
}

// updateTraffic calls update for the counters of the client and of the shared limit,
// if one caused the mute.
func (m *Mute) updateTraffic(update func(*traffic, clock)) {
	c := m.client
	update(&c.record.requests, c.clock)
	if k := m.bucket.meter.kind; k < directions {
		update(&c.record.bytes[k], c.clock)
	}
	if l := m.limit.shared; l != nil {
		update(&l.traffic, c.clock)
		if l.total != nil {
			update(l.total, c.clock)
		}
	}
}

// Mute is an active throttle on one connection. Only that connection's goroutine may
// call its methods.
type Mute struct {
	client  *Client
	bucket  *bucket
	limit   *rateLimit    // the last one that Remaining has seen
	paidAt  int64         // ticks: when the debt of the request is paid under limit
	until   int64         // ticks: when the mute ends, never later than announced
	changed chan struct{} // buffered; see Changed
	held    *holdEntry    // non-nil while it is queued by Join
	index   int32         // in muteSet.all, guarded by its mu
	done    bool
}

// Remaining returns how much longer the mute lasts. Call it again after that time, until
// the result is 0 or less. Raising or removing the quota shortens an announced throttle,
// and lowering it has no effect. The mute ends if the client now maps to another bucket.
func (m *Mute) Remaining(now time.Time) time.Duration {
	at := m.client.clock.ticks(now)
	for next := m.limit.next.Load(); next != nil; next = m.limit.next.Load() {
		m.follow(next)
	}
	wait := m.until - at
	switch {
	case wait <= 0 && m.held == nil:
	case !m.applies():
		m.until, wait = at, 0
	case m.held != nil && !m.limit.isUnlimited():
		wait = m.bucket.meter.holds.remaining(m, at)
	}
	return time.Duration((wait + tick - 1) >> tickShift)
}

// applies reports whether the client is still charged to the mute's bucket.
func (m *Mute) applies() bool {
	k := m.bucket.meter.kind
	if l := m.limit.shared; l != nil {
		return l.isEnforced() && m.client.record.binding.Load().includes(l, k)
	}
	return m.client.bucket(k) == m.bucket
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

// Done ends the mute. Call it when the connection is read again or closed.
func (m *Mute) Done() {
	if m.done {
		return
	}
	m.done = true
	m.updateTraffic((*traffic).endMute)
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
