package classic

import (
	"slices"
	"time"
)

// SyncRequest is a SyncGroup request. The group retains the assignments.
type SyncRequest struct {
	MemberID, InstanceID   string
	Generation             int32
	ProtocolType, Protocol string            // must match the group's unless empty
	Assignments            map[string][]byte // by member ID; sent by the leader
}

// SyncResult is the response to a sync.
type SyncResult struct {
	Err                    error
	ProtocolType, Protocol string
	Assignment             []byte
}

// Sync returns the member's assignment, which is available once the leader has
// synced.
func (g *Group) Sync(now time.Time, r *SyncRequest) *Future[SyncResult] {
	m, err := g.findCurrent(r.MemberID, r.InstanceID, r.Generation)
	switch {
	case err != nil:
	case r.ProtocolType != "" && r.ProtocolType != g.protocolType, r.Protocol != "" && r.Protocol != g.protocol:
		err = errProtocol
	case g.state == PreparingRebalance:
		err = errRebalance
	}
	if err != nil {
		return Resolved(SyncResult{Err: err})
	}
	m.synced = true
	if !slices.ContainsFunc(g.ordered, func(m *member) bool { return !m.synced }) {
		g.syncDeadline = time.Time{}
	}
	if g.state == Stable {
		g.resetSession(m, now)
		return Resolved(g.syncResult(m))
	}
	if m.syncing != nil {
		m.syncing.resolve(SyncResult{Err: errRebalance}) // an earlier sync on another connection
	}
	f := newFuture[SyncResult]()
	m.syncing = f
	if m.id == g.leader {
		g.assign(now, r.Assignments)
	}
	return f
}

// assign makes the group stable. A member that the leader omitted gets an empty
// assignment.
func (g *Group) assign(now time.Time, assignments map[string][]byte) {
	g.transition(Stable, now)
	g.dirty, g.assignmentBytes = true, 0
	for _, m := range g.ordered {
		m.assignment = assignments[m.id]
		g.assignmentBytes += int64(len(m.assignment))
		if m.syncing != nil {
			m.syncing.resolve(g.syncResult(m))
			m.syncing = nil
			g.resetSession(m, now)
		}
	}
}

func (g *Group) syncResult(m *member) SyncResult {
	return SyncResult{ProtocolType: g.protocolType, Protocol: g.protocol, Assignment: m.assignment}
}
