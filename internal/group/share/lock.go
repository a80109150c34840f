package share

import (
	"slices"
	"time"

	"kaasd/internal/group/epoch"
)

// expiryInterval is the minimum time between two scans for expired locks.
const expiryInterval = 100 * time.Millisecond

// lock is a session's claim on the records that it acquired or renewed together.
type lock struct {
	owner         *session
	since         time.Time
	duration      time.Duration
	mutedBefore   time.Duration // the owner's muted time at since
	deliveryLimit int
}

func (g *Group) newLock(env *Env, owner *session) *lock {
	config := &env.Config.Share
	g.nextExpiry = earliest(g.nextExpiry, env.Now.Add(config.LockDuration))
	return &lock{owner: owner, since: env.Now, duration: config.LockDuration,
		mutedBefore: owner.muted.total(env.Now), deliveryLimit: config.DeliveryLimit}
}

// remaining returns the time until the lock expires. A mute keeps the owner's
// acknowledgements unread, so it extends the lock, by at most one more duration.
func (l *lock) remaining(now time.Time) time.Duration {
	return l.duration + min(l.owner.muted.total(now)-l.mutedBefore, l.duration) - now.Sub(l.since)
}

// muteTimer measures the time during which any connection of a member is muted.
type muteTimer struct {
	mutes   int
	elapsed time.Duration // up to updated
	updated time.Time
}

func (t *muteTimer) total(now time.Time) time.Duration {
	if t.mutes == 0 {
		return t.elapsed
	}
	return t.elapsed + now.Sub(t.updated)
}

func (t *muteTimer) add(now time.Time, mutes int) {
	*t = muteTimer{mutes: max(t.mutes+mutes, 0), elapsed: t.total(now), updated: now}
}

// PauseSession stops a member's session timeout and its locks.
func (g *Group) PauseSession(now time.Time, memberID string) (epoch.Profile, bool) {
	profile, ok := g.Group.PauseSession(now, memberID)
	if s := g.sessions[sessionKey{memberID: memberID}]; ok && s != nil {
		s.muted.add(now, 1)
	}
	return profile, ok
}

// ResumeSession undoes one PauseSession.
func (g *Group) ResumeSession(now time.Time, memberID string) {
	g.Group.ResumeSession(now, memberID)
	if s := g.sessions[sessionKey{memberID: memberID}]; s != nil {
		s.muted.add(now, -1)
	}
}

// NextDeadline returns when Expire must be called next, or zero for never.
func (g *Group) NextDeadline() time.Time { return earliest(g.Group.NextDeadline(), g.nextExpiry) }

// Expire removes the members, relayed sessions and locks that have timed out.
func (g *Group) Expire(now time.Time) {
	g.Group.Expire(now)
	g.nextExpiry = time.Time{}
	g.expireRelayed(now)
	g.releaseLocks(func(l *lock) bool {
		left := l.remaining(now)
		if left > 0 {
			g.nextExpiry = earliest(g.nextExpiry, now.Add(max(left, expiryInterval)))
		}
		return left <= 0
	})
}

// releaseLocks calls match at least once for every lock, and releases those that match.
func (g *Group) releaseLocks(match func(*lock) bool) {
	matches := func(s span) bool { return s.lock != nil && match(s.lock) }
	release := func(p *partition) {
		for i, s := range p.spans {
			if matches(s) {
				p.release(&p.spans[i])
			}
		}
	}
	for k, p := range g.allPartitions {
		if slices.ContainsFunc(p.spans, matches) {
			g.edit(k, release)
		}
	}
}

// earliest returns the earlier of two deadlines, where zero means never.
func earliest(a, b time.Time) time.Time {
	sooner := !b.IsZero() && b.Before(a)
	if a.IsZero() || sooner {
		return b
	}
	return a
}
