package classic

// Estimated bytes of structs, futures and map entries, in addition to the data
// that clients send. memberOverhead includes the host, so that rejoining from
// another address never grows a member.
const (
	memberOverhead   = 768
	protocolOverhead = 128
	pendingOverhead  = 128
)

// idSuffixLen is the length of the dash and UUID that end a member ID.
const idSuffixLen = 37

// Size returns the estimated bytes used by members, pending members and
// assignments.
func (g *Group) Size() int64 {
	if len(g.ordered)+len(g.pending) == 0 {
		return 0
	}
	return g.memberBytes + g.assignmentBytes
}

func (m *member) updateSize(protocolType string) {
	n := memberOverhead + len(m.id) + len(m.instance) + len(m.clientID) + len(protocolType)
	for _, p := range m.protocols {
		n += protocolOverhead + len(p.Name) + len(p.Metadata)
	}
	m.size = int64(n)
}

func pendingSize(id string) int64 { return int64(pendingOverhead + len(id)) }

// JoinGrowth returns how much Join would add to Size. It is 0 for a join that
// would be rejected, and can be negative.
func (g *Group) JoinGrowth(r *JoinRequest) int64 {
	if !g.hasCapacity(r) || !g.compatible(r) {
		return 0
	}
	next := &member{id: r.MemberID, instance: r.InstanceID}
	next.update(r, nil)
	switch {
	case r.MemberID != "":
		return g.rejoinGrowth(r, next.size)
	case r.InstanceID != "":
		next.size += int64(len(r.InstanceID) + idSuffixLen)
		if m, ok := g.instances[r.InstanceID]; ok {
			return next.size - m.size
		}
		return next.size
	case r.RequireMemberID:
		return pendingSize(r.ClientID) + idSuffixLen
	}
	return next.size + int64(len(r.ClientID)+idSuffixLen)
}

func (g *Group) rejoinGrowth(r *JoinRequest, newSize int64) int64 {
	if _, ok := g.pending[r.MemberID]; ok && r.InstanceID == "" {
		return newSize - pendingSize(r.MemberID)
	}
	if m, err := g.find(r.MemberID, r.InstanceID); err == nil {
		return newSize - m.size
	}
	return 0
}

// SyncGrowth returns how much Sync would add to Size. The previous assignments
// stay counted during a rebalance, so assignments of the same size always fit.
func (g *Group) SyncGrowth(r *SyncRequest) int64 {
	m, err := g.findCurrent(r.MemberID, r.InstanceID, r.Generation)
	if err != nil || g.state != CompletingRebalance || m.id != g.leader {
		return 0
	}
	growth := -g.assignmentBytes
	for _, m := range g.ordered {
		growth += int64(len(r.Assignments[m.id]))
	}
	return growth
}
