package classic

import "time"

// HeartbeatRequest is a Heartbeat request.
type HeartbeatRequest struct {
	MemberID, InstanceID string
	Generation           int32
}

// Heartbeat resets the member's session. It returns RebalanceInProgress if the
// member must rejoin.
func (g *Group) Heartbeat(now time.Time, r *HeartbeatRequest) error {
	m, err := g.findCurrent(r.MemberID, r.InstanceID, r.Generation)
	if err != nil {
		return err
	}
	g.resetSession(m, now)
	if g.state == PreparingRebalance {
		return errRebalance
	}
	return nil
}

func (g *Group) resetSession(m *member, now time.Time) {
	m.deadline, m.pausedAt = now.Add(m.sessionTimeout), now
	g.schedule(m.deadline)
}

// PauseSession stops a member's session timer and returns the member, if it
// exists. Pauses nest.
func (g *Group) PauseSession(now time.Time, memberID string) (DescribedMember, bool) {
	m, ok := g.members[memberID]
	if !ok {
		return DescribedMember{}, false
	}
	if m.pauses == 0 {
		m.pausedAt = now
	}
	m.pauses++
	return m.describe(), true
}

// ResumeSession undoes one PauseSession. After the last one, the timer continues
// with the time it had left. An unknown member is ignored.
func (g *Group) ResumeSession(now time.Time, memberID string) {
	m, ok := g.members[memberID]
	if !ok {
		return
	}
	if m.pauses--; m.pauses == 0 {
		m.deadline = m.deadline.Add(now.Sub(m.pausedAt))
		g.schedule(m.deadline)
	}
}

// NextDeadline returns when Expire must be called next, or zero for never. It
// can be early but never late, so that a heartbeat need not move a timer.
func (g *Group) NextDeadline() time.Time { return g.nextDeadline }

// Expire handles every deadline that has passed: pending member IDs, sessions,
// and the join and sync phases.
func (g *Group) Expire(now time.Time) {
	passed := func(t time.Time) bool { return !t.IsZero() && !now.Before(t) }
	for id, expiry := range g.pending {
		if passed(expiry) {
			g.removePending(id)
		}
	}
	expired := func(m *member) bool {
		deadline, running := m.expiry()
		return running && passed(deadline)
	}
	if g.removeIf(expired) {
		g.rebalance(now)
	}
	if passed(g.syncDeadline) {
		g.syncDeadline = time.Time{}
		if g.removeIf(func(m *member) bool { return !m.synced }) {
			g.rebalance(now)
		}
	}
	g.tryCompleteJoin(now)
	g.reschedule()
}

// schedule makes NextDeadline no later than t.
func (g *Group) schedule(t time.Time) {
	if g.nextDeadline.IsZero() || t.Before(g.nextDeadline) {
		g.nextDeadline = t
	}
}

// reschedule makes NextDeadline exact.
func (g *Group) reschedule() {
	g.nextDeadline = time.Time{}
	for _, expiry := range g.pending {
		g.schedule(expiry)
	}
	for _, m := range g.ordered {
		if deadline, running := m.expiry(); running {
			g.schedule(deadline)
		}
	}
	if g.state == PreparingRebalance {
		g.schedule(g.joinDeadline)
	}
	if !g.syncDeadline.IsZero() {
		g.schedule(g.syncDeadline)
	}
}
