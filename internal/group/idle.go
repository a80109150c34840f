package group

import "time"

// An idle group has nothing that a client could lose, and the next check for expired offsets deletes it.
// It must not cause a rejection until then, so it counts toward no limit or budget of its tenant.
// maxIdleBytes bounds all such groups of a broker instead. A further one is deleted at once.
const maxIdleBytes = 1 << 20

// idle reports whether the group has no members, offsets or share sessions.
func (g *group) idle() bool {
	if m, ok := g.share(); ok && m.Sessions() > 0 {
		return false
	}
	return g.unused()
}

// idleSize returns the estimated bytes of an idle group, and 0 for any other.
func (g *group) idleSize() int64 {
	if !g.idle() {
		return 0
	}
	return g.members.Size() + g.overhead()
}

// setIdleBytes changes what a locked group holds of maxIdleBytes. It reports false for growth beyond that.
func (s *shard) setIdleBytes(g *group, n int64) (fits bool) {
	growth := n - g.idleBytes
	if growth == 0 {
		return true
	}
	g.idleBytes = n
	total := s.opts.idleBytes.Add(growth)
	return growth < 0 || total <= maxIdleBytes
}

// boundIdle deletes a locked group if it is idle and does not fit into maxIdleBytes.
func (s *shard) boundIdle(now time.Time, g *group) {
	if s.setIdleBytes(g, g.idleSize()) {
		return
	}
	s.deletedIdle.Store(true)
	if err := s.deleteGroup(now, g); err != nil {
		s.setIdleBytes(g, 0) // so that its tenant's limits bound it
		s.logError(now, "cannot delete an empty group; retrying at the next check", g, err)
	}
}
