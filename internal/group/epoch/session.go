package epoch

import "time"

// timers holds the deadlines at which a member is removed. Both stand still while its
// connection is muted, because the broker is not reading its heartbeats.
type timers struct {
	session   time.Time
	rebalance time.Time // zero unless the group is waiting for the member
	pauses    int
	pausedAt  time.Time // the deadlines are extended up to this time
}

// creditPause extends the deadlines by the time spent paused.
func (t *timers) creditPause(now time.Time) {
	if t.pauses > 0 {
		paused := now.Sub(t.pausedAt)
		t.session = t.session.Add(paused)
		if !t.rebalance.IsZero() {
			t.rebalance = t.rebalance.Add(paused)
		}
	}
	t.pausedAt = now
}

func (t *timers) deadline() time.Time {
	if !t.rebalance.IsZero() && t.rebalance.Before(t.session) {
		return t.rebalance
	}
	return t.session
}

// Touch restarts a member's session.
func (g *Group[D, P]) Touch(now time.Time, m *Member[D]) {
	m.creditPause(now)
	m.session = now.Add(time.Duration(m.SessionMs) * time.Millisecond)
	g.schedule(m.session)
}

// StartRebalanceTimer removes the member after its rebalance timeout, unless the
// timer is stopped. It does not restart a running timer.
func (g *Group[D, P]) StartRebalanceTimer(now time.Time, m *Member[D]) {
	if m.rebalance.IsZero() {
		m.creditPause(now)
		m.rebalance = now.Add(time.Duration(m.RebalanceMs) * time.Millisecond)
		g.schedule(m.rebalance)
	}
}

// StopRebalanceTimer undoes StartRebalanceTimer.
func (*Group[D, P]) StopRebalanceTimer(m *Member[D]) { m.rebalance = time.Time{} }

// PauseSession stops a member's timers and returns its profile, if it exists.
// Pauses nest.
func (g *Group[D, P]) PauseSession(now time.Time, memberID string) (Profile, bool) {
	m := g.members[memberID]
	if m == nil {
		return Profile{}, false
	}
	m.creditPause(now)
	m.pauses++
	return m.Profile, true
}

// ResumeSession undoes one PauseSession. It ignores a member that has left since.
func (g *Group[D, P]) ResumeSession(now time.Time, memberID string) {
	if m := g.members[memberID]; m != nil && m.pauses > 0 {
		m.creditPause(now)
		m.pauses--
		g.schedule(m.deadline())
	}
}

// NextDeadline returns when Expire must be called next, or zero for never. It can be
// early but never late, so that a heartbeat need not move a timer.
func (g *Group[D, P]) NextDeadline() time.Time { return g.nextDeadline }

// Expire removes the members whose session or rebalance timeout has passed.
func (g *Group[D, P]) Expire(now time.Time) {
	g.nextDeadline = time.Time{}
	for _, m := range g.members {
		switch {
		case m.pauses > 0:
		case now.Before(m.deadline()):
			g.schedule(m.deadline())
		default:
			g.Remove(now, m)
		}
	}
}

func (g *Group[D, P]) schedule(t time.Time) {
	if g.nextDeadline.IsZero() || t.Before(g.nextDeadline) {
		g.nextDeadline = t
	}
}
