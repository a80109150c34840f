package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
)

// Mute is an active throttle on one connection. Only that connection's goroutine may
// call its methods.
type Mute struct {
	state  bucket.Mute
	client *Client
	bucket *bucket.Bucket
	shared *sharedLimit   // owns bucket; nil if that is the client's own quota
	cause  *usage.Counter // of the client's time muted by bucket
	done   bool
}

// Mute counts t as announced and starts muting the connection. The caller must call Done
// on the result, which is nil if t does not mute.
func (c *Client) Mute(t bucket.Throttle) *Mute {
	if !t.Muted() {
		return nil
	}
	t.Announce()
	return c.mute(t)
}

func (c *Client) mute(t bucket.Throttle) *Mute {
	m := &Mute{client: c, bucket: t.Source()}
	k := m.bucket.Kind()
	c.record.State.throttledKind.Store(uint32(k))
	m.shared = c.record.State.binding.Load().limitOf(m.bucket)
	m.state.Start(t, (*muteConn)(m))
	m.updateTraffic((*usage.Counter).BeginMute)
	m.cause = c.record.Causes.BeginMute(usage.Cause{Kind: k, Limit: m.shared}, c.clock)
	return m
}

// Remaining returns how much longer the mute lasts. Call it again after that time, until
// the result is 0 or less. Raising or removing the quota shortens an announced throttle,
// and lowering it has no effect. The mute ends if the client now maps to another bucket.
func (m *Mute) Remaining(now time.Time) time.Duration { return m.state.Remaining(now) }

// Changed receives a value when the result of Remaining may have changed.
func (m *Mute) Changed() <-chan struct{} { return m.state.Changed() }

// Done ends the mute. Call it when the connection is read again or closed.
func (m *Mute) Done() {
	if m.done {
		return
	}
	m.done = true
	m.updateTraffic((*usage.Counter).EndMute)
	m.cause.EndMute(m.client.clock)
	m.state.Done()
}

// PassTurn reports that the request for which Join held the connection is discarded. It may follow Done.
func (m *Mute) PassTurn(now time.Time) { m.state.PassTurn(now) }

// AllowOvertaking lets a connection that Join holds use the rate that abandoned requests leave unused.
func (m *Mute) AllowOvertaking() { m.state.AllowOvertaking() }

// Overtaken reports whether a newer connection was released first. It may follow Done.
func (m *Mute) Overtaken() bool { return m.state.Overtaken() }

// WaitCause returns the kind of limit that mutes the connection.
func (m *Mute) WaitCause() tenant.WaitCause {
	switch {
	case m.shared == nil:
		return tenant.ForQuota
	case m.shared.scope == report.ScopeTopic:
		return tenant.ForTopicRule
	case m.shared.scope == report.ScopeBroker:
		return tenant.ForBrokerTotal
	}
	return tenant.ForTenantLimit
}

// updateTraffic calls update for the counters of the client and of the shared limit,
// if one caused the mute.
func (m *Mute) updateTraffic(update func(*usage.Counter, bucket.Clock)) {
	c := m.client
	update(&c.record.Requests, c.clock)
	if k := m.bucket.Kind(); k < model.Directions {
		update(&c.record.Bytes[k], c.clock)
	}
	if l := m.shared; l != nil {
		update(&l.traffic, c.clock)
		if l.total != nil {
			update(&l.total.traffic, c.clock)
		}
	}
}

// muteConn is a Mute as its bucket sees it.
type muteConn Mute

var _ bucket.Conn = (*muteConn)(nil)

func (m *muteConn) Client() (user, clientID string) { return m.client.user, m.client.clientID }

func (m *muteConn) IsCharged() bool {
	k := m.bucket.Kind()
	if l := m.shared; l != nil {
		return l.isEnforced() && m.client.record.State.binding.Load().includes(l, k)
	}
	return m.client.bucket(k) == m.bucket
}
