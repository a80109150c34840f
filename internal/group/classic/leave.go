package classic

import "time"

// LeavingMember identifies a member in a LeaveGroup request. InstanceID alone
// is enough for a static member.
type LeavingMember struct {
	MemberID, InstanceID string
}

// Leave removes members and returns one error, or nil, for each.
func (g *Group) Leave(now time.Time, leaving []LeavingMember) []error {
	results := make([]error, len(leaving))
	removed := false
	for i, l := range leaving {
		results[i] = g.leaveOne(l)
		removed = removed || results[i] == nil
	}
	if removed && g.state != Empty {
		g.rebalance(now)
	}
	return results
}

// RemoveAll removes every member, including the static ones. Their requests get ErrUnknownMember.
func (g *Group) RemoveAll(now time.Time) {
	if g.removeIf(func(*member) bool { return true }) {
		g.rebalance(now)
	}
}

func (g *Group) leaveOne(l LeavingMember) error {
	if _, pending := g.pending[l.MemberID]; pending && l.InstanceID == "" {
		g.removePending(l.MemberID)
		return nil
	}
	id := l.MemberID
	if m, ok := g.instances[l.InstanceID]; ok && id == "" {
		id = m.id
	}
	m, err := g.find(id, l.InstanceID)
	if err != nil {
		return err
	}
	g.remove(m)
	return nil
}
