package classic

import "time"

// Rebalance makes all members rejoin.
func (g *Group) Rebalance(now time.Time) { g.rebalance(now) }

// rebalance starts a rebalance, or advances the one in progress.
func (g *Group) rebalance(now time.Time) {
	if g.state != PreparingRebalance {
		g.prepareRebalance(now)
	}
	g.tryCompleteJoin(now)
	if g.state == PreparingRebalance {
		g.schedule(g.joinDeadline)
	}
}

// prepareRebalance starts the join phase. An empty group waits for InitialDelay,
// so that members that start together cause a single rebalance.
func (g *Group) prepareRebalance(now time.Time) {
	g.rebalances++
	for _, m := range g.ordered {
		if m.syncing != nil {
			m.syncing.resolve(SyncResult{Err: errRebalance})
			m.syncing = nil
			g.resetSession(m, now)
		}
	}
	timeout := g.rebalanceTimeout()
	wait := timeout
	if g.initial = g.state == Empty; g.initial {
		wait = min(g.opts.InitialDelay, timeout)
		g.delayLeft = timeout - wait
	}
	g.memberAdded, g.syncDeadline = false, time.Time{}
	g.transition(PreparingRebalance, now)
	g.joinDeadline = now.Add(wait)
}

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (g *Group) rebalanceTimeout() time.Duration {
	var d time.Duration
	for _, m := range g.ordered {
		d = max(d, m.rebalanceTimeout)
	}
	return d
}

// tryCompleteJoin ends the join phase if all members have joined or its
// deadline has passed.
func (g *Group) tryCompleteJoin(now time.Time) {
	switch {
	case g.state != PreparingRebalance:
	case !now.Before(g.joinDeadline):
		if !g.extendInitialDelay(now) {
			g.completeJoin(now)
		}
	case !g.initial && g.joinCount() == len(g.ordered) && len(g.pending) == 0:
		g.completeJoin(now)
	}
}

// extendInitialDelay repeats the initial delay if a member joined during it.
func (g *Group) extendInitialDelay(now time.Time) bool {
	delay := min(g.opts.InitialDelay, g.delayLeft)
	if !g.initial || !g.memberAdded || delay <= 0 {
		return false
	}
	g.memberAdded = false
	g.delayLeft -= delay
	g.joinDeadline = now.Add(delay)
	g.schedule(g.joinDeadline)
	return true
}

// completeJoin starts the next generation. Dynamic members that did not rejoin
// are removed. Static members stay until their sessions expire.
func (g *Group) completeJoin(now time.Time) {
	g.removeIf(func(m *member) bool { return m.joining == nil && m.instance == "" })
	if len(g.ordered) == 0 {
		g.generation++
		g.protocol, g.leader, g.assignmentBytes = "", "", 0
		g.transition(Empty, now)
		g.dirty = true
		return
	}
	if !g.electLeader() {
		// Only absent static members remain. Wait at least a second, because
		// their rebalance timeout can be zero.
		g.joinDeadline = now.Add(max(g.rebalanceTimeout(), time.Second))
		g.schedule(g.joinDeadline)
		return
	}
	g.generation++
	g.protocol = g.selectProtocol()
	g.transition(CompletingRebalance, now)
	g.syncDeadline = now.Add(g.rebalanceTimeout())
	g.schedule(g.syncDeadline)
	for _, m := range g.ordered {
		m.synced, m.assignment = false, nil
		if m.joining != nil {
			m.joining.resolve(g.joinResult(m))
			m.joining, m.isNew = nil, false
			g.resetSession(m, now)
		}
	}
}

// electLeader keeps the leader if it has rejoined, and otherwise picks the
// oldest member that has. It reports false if none has.
func (g *Group) electLeader() bool {
	if m, ok := g.members[g.leader]; ok && m.joining != nil {
		return true
	}
	for _, m := range g.ordered {
		if m.joining != nil {
			g.leader = m.id
			return true
		}
	}
	return false
}
