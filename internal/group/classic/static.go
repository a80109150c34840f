package classic

import "time"

// joinStatic handles a join with an instance ID and no member ID: the static
// member is new or has restarted (KIP-345).
func (g *Group) joinStatic(now time.Time, r *JoinRequest, f *Future[JoinResult]) {
	id := r.InstanceID + "-" + g.newID()
	m, known := g.instances[r.InstanceID]
	if !known {
		g.add(id, r, f, now)
		g.rebalance(now)
		return
	}
	oldLeader := g.leader
	g.replaceMemberID(m, id)
	g.updateMember(m, r, f)
	g.resetSession(m, now)
	if g.state != Stable || g.selectProtocol() != g.protocol {
		g.rebalance(now)
		return
	}
	m.joining = nil
	g.dirty = true
	f.resolve(g.staticJoinResult(m, oldLeader))
}

// replaceMemberID gives a static member a new ID and fences the requests that
// wait under the old one.
func (g *Group) replaceMemberID(m *member, id string) {
	m.failRequests(errFenced)
	delete(g.members, m.id)
	if g.leader == m.id {
		g.leader = id
	}
	m.id, m.pauses = id, 0 // the pauses belong to the old process's connections
	g.members[id] = m
}

// staticJoinResult is the response to a static member that rejoins without a
// rebalance. A leader that cannot skip the assignment gets the old leader ID, so
// that it acts as a follower.
func (g *Group) staticJoinResult(m *member, oldLeader string) JoinResult {
	result := g.joinResult(m)
	switch {
	case m.id != g.leader:
	case m.canSkipAssignment:
		result.SkipAssignment, result.Members = true, g.joinedMembers()
	default:
		result.Leader = oldLeader
	}
	return result
}
