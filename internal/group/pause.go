package group

import (
	"time"

	"go.uber.org/zap"
)

// SessionPause keeps a member's session from expiring while its connection is
// muted.
type SessionPause struct {
	shard    *shard
	group    *group
	memberID string
}

// PauseSession stops the session timer of a member whose connection is muted for
// about throttle. It returns nil if the member does not exist. A throttle longer
// than the session timeout is logged once per group.
func (c *Coordinator) PauseSession(now time.Time, name, memberID string, throttle time.Duration) (pause *SessionPause) {
	s := c.shard.Load()
	g := s.find(name)
	if g == nil {
		return nil
	}
	s.apply(now, g, func() {
		m, ok := g.members.PauseSession(now, memberID)
		if !ok {
			return
		}
		pause = &SessionPause{shard: s, group: g, memberID: m.ID}
		if g.pauses == nil {
			g.pauses = map[string]int{}
		}
		g.pauses[m.ID]++
		timeout := time.Duration(m.SessionMs) * time.Millisecond
		if throttle <= timeout || g.warnedThrottle {
			return
		}
		if _, ok := s.logLimiter.Allow("throttle", "", now); ok {
			g.warnedThrottle = true
			s.logger.Warn("throttle is longer than the session timeout of a group member; it stays in the group, but its client may time out (raise the quota)",
				zap.String("group", g.name), zap.String("member", m.ID), zap.String("client_id", m.ClientID), zap.String("host", m.Host),
				zap.Duration("throttle", throttle), zap.Duration("session.timeout", timeout))
		}
	})
	return pause
}

// Resume ends the pause. It must be called exactly once.
func (p *SessionPause) Resume(now time.Time) {
	g := p.group
	p.shard.apply(now, g, func() {
		if g.pauses[p.memberID]--; g.pauses[p.memberID] == 0 {
			delete(g.pauses, p.memberID)
		}
		g.members.ResumeSession(now, p.memberID)
	})
}
