package epoch

import (
	"slices"
	"time"
)

// AssignmentDue reports whether the target assignment is outdated and at least
// interval old. The interval batches the changes of a large group (KIP-1263).
func (g *Group[D, P]) AssignmentDue(now time.Time, interval time.Duration) bool {
	return g.assignmentEpoch < g.epoch && (interval == 0 || now.Sub(g.assignedAt) >= interval)
}

// SetTarget replaces the target assignment. members lists all members, and assign
// returns the units of each, which add up to at most units. If those exceed the
// memory budget, assign is not called and the old target stays in use.
func (g *Group[D, P]) SetTarget(env *Env, members []*Member[D], units int, assign func() [][]Unit) {
	g.assignedAt = env.Now
	if !env.Reserve(unitSize * int64(units-g.chargedUnits()-g.reservedUnits)) {
		return
	}
	for i, assigned := range assign() {
		if m, target := members[i], NewSet(assigned); !slices.Equal(m.Target, target) {
			g.targetUnits += len(target) - len(m.Target)
			m.Target = slices.Clone(target) // drops spare capacity
			g.markChanged(m.ID, false)
		}
	}
	g.assignmentEpoch, g.invalidated, g.dirty = g.epoch, false, true
	g.retainedUnits = 0
	g.rebalances++
}

// reconciled reports whether m has reached its target.
func (g *Group[D, P]) reconciled(m *Member[D]) bool {
	return m.Epoch == g.assignmentEpoch && slices.Equal(m.Assigned, m.Target)
}

// Reconcile moves a member toward its target. owned is what the member reports to
// be using, or nil if it reported nothing.
func (g *Group[D, P]) Reconcile(now time.Time, m *Member[D], owned Set) {
	inUse := func(u Unit) bool { return owned == nil || owned.Contains(u) || owned.Contains(u.As(Standby)) }
	if g.reconciled(m) || slices.ContainsFunc(m.revoking, inUse) {
		return
	}
	g.StopRebalanceTimer(m)
	kept, revoked := m.Assigned.Split(m.Target.covers)
	if slices.ContainsFunc(revoked, inUse) {
		m.previousEpoch = m.Epoch
		g.hold(m, kept, revoked)
		g.StartRebalanceTimer(now, m)
		return
	}
	if len(revoked)+len(m.revoking) > 0 {
		g.hold(m, kept, nil) // first, because a task can return in another role
	}
	if next := g.acquire(m); m.Epoch != g.assignmentEpoch || !slices.Equal(next, kept) {
		m.previousEpoch, m.Epoch = m.Epoch, g.assignmentEpoch
		g.hold(m, next, nil)
	}
}

// acquire returns m's assignment with the available units of its target. A standby
// keeps running until it can be promoted, so that its state stays open and current.
func (g *Group[D, P]) acquire(m *Member[D]) Set {
	var next []Unit
	for _, u := range m.Target {
		switch promoting := u.Role == Active && m.Assigned.Contains(u.As(Standby)); {
		case promoting && g.locks[lock{Unit: u}] > 0:
			next = append(next, u.As(Standby))
		case promoting || m.Assigned.Contains(u) || g.available(m, u):
			next = append(next, u)
		}
	}
	return NewSet(next)
}

// NeedsReconcile reports whether m is behind the assignment epoch, or can get all the
// units that it has been waiting for.
func (g *Group[D, P]) NeedsReconcile(m *Member[D]) bool {
	blocked := func(u Unit) bool { return !m.Assigned.Contains(u) && !g.available(m, u) }
	return m.Epoch < g.assignmentEpoch || !g.reconciled(m) && !slices.ContainsFunc(m.Target, blocked)
}

// hold replaces what a member holds. New units are acquired at its current epoch.
func (g *Group[D, P]) hold(m *Member[D], assigned, revoking Set) {
	acquiredAt := make([]int32, 0, len(assigned)+len(revoking))
	for _, u := range slices.Concat(assigned, revoking) {
		epoch, held := m.acquisitionEpoch(u)
		if !held {
			epoch = m.Epoch
		}
		acquiredAt = append(acquiredAt, epoch)
	}
	g.countLocks(m, -1)
	m.Assigned, m.revoking, m.acquiredAt = assigned, revoking, acquiredAt
	g.countLocks(m, 1)
	g.markChanged(m.ID, false)
}

func (m *Member[D]) acquisitionEpoch(u Unit) (epoch int32, held bool) {
	if i, ok := m.Assigned.index(u); ok {
		return m.acquiredAt[i], true
	}
	if i, ok := m.revoking.index(u); ok {
		return m.acquiredAt[len(m.Assigned)+i], true
	}
	return 0, false
}

// lock excludes other members from a unit: in the whole group, or within one process.
// The threads of a Streams process share a state directory, so only one of them can
// run a task, in whichever role.
type lock struct {
	Unit
	process string
}

// appendLocks appends the locks that m needs to hold u.
func (m *Member[D]) appendLocks(locks []lock, u Unit) []lock {
	if u.Role == Active {
		locks = append(locks, lock{Unit: u})
	}
	if m.Process != "" {
		locks = append(locks, lock{u.As(Active), m.Process})
	}
	return locks
}

func (g *Group[D, P]) available(m *Member[D], u Unit) bool {
	var buf [2]lock
	return !slices.ContainsFunc(m.appendLocks(buf[:0], u), func(l lock) bool { return g.locks[l] > 0 })
}

func (g *Group[D, P]) countLocks(m *Member[D], sign int) {
	var buf [2]lock
	for _, set := range []Set{m.Assigned, m.revoking} {
		g.heldUnits += sign * len(set)
		for _, u := range set {
			for _, l := range m.appendLocks(buf[:0], u) {
				addCount(g.locks, l, int32(sign))
			}
		}
	}
}
