package group

import (
	"time"
	"uuid"

	"kaasd/internal/group/classic"
	"kaasd/internal/group/epoch"
)

// classicMachine adapts a classic group to machine.
type classicMachine struct{ *classic.Group }

var _ machine = classicMachine{}

func (s *shard) newClassic(now time.Time) classicMachine {
	return classicMachine{classic.New(&s.opts.Classic, func() string { return uuid.New().String() }, now)}
}

func (s *shard) restoreClassic(now time.Time, snapshot *classic.Snapshot) classicMachine {
	m := s.newClassic(now)
	m.Restore(snapshot, now)
	return m
}

// classic returns the machine of a classic group.
func (g *group) classic() (*classic.Group, bool) {
	m, ok := g.members.(classicMachine)
	return m.Group, ok
}

func (classicMachine) Type() string { return classic.Type }

func (m classicMachine) Summary() epoch.Summary {
	s := m.Group.Summary()
	return epoch.Summary{State: s.State.String(), ProtocolType: s.ProtocolType, Members: s.Members, Rebalances: s.Rebalances}
}

func (m classicMachine) PauseSession(now time.Time, memberID string) (epoch.Profile, bool) {
	d, ok := m.Group.PauseSession(now, memberID)
	return epoch.Profile{ID: d.ID, ClientID: d.ClientID, Host: d.ClientHost, SessionMs: int32(d.SessionTimeout.Milliseconds())}, ok
}

func (m classicMachine) AdmitCommit(now time.Time, c epoch.Commit) error {
	if c.Transactional {
		return m.AdmitTxnCommit(c.MemberID, c.InstanceID, c.Epoch)
	}
	return m.Group.AdmitCommit(now, c.MemberID, c.InstanceID, c.Epoch)
}

// AdmitFetch admits every client.
func (classicMachine) AdmitFetch(string, int32) error { return nil }
