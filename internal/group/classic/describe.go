package classic

import "time"

// Summary holds the properties of a group that take constant time to read.
type Summary struct {
	State        State
	ProtocolType string
	Members      int
	Rebalances   int64 // since New
}

// Summary returns the group's current Summary.
func (g *Group) Summary() Summary {
	return Summary{State: g.state, ProtocolType: g.protocolType, Members: len(g.ordered), Rebalances: g.rebalances}
}

// Description is a group as DescribeGroups reports it. Protocol and the members'
// Metadata and Assignment are set only in the Stable state.
type Description struct {
	State        State
	ProtocolType string
	Protocol     string
	Members      []DescribedMember
}

// DescribedMember is a member in a Description.
type DescribedMember struct {
	ID, InstanceID       string
	ClientID, ClientHost string
	SessionTimeout       time.Duration
	Metadata, Assignment []byte
}

// Describe returns the group's Description. Its byte slices are shared and must
// not be modified.
func (g *Group) Describe() Description {
	d := Description{State: g.state, ProtocolType: g.protocolType}
	if g.state == Stable {
		d.Protocol = g.protocol
	}
	for _, m := range g.ordered {
		described := m.describe()
		if g.state == Stable {
			described.Metadata, described.Assignment = m.metadata(g.protocol), m.assignment
		}
		d.Members = append(d.Members, described)
	}
	return d
}

func (m *member) describe() DescribedMember {
	return DescribedMember{ID: m.id, InstanceID: m.instance, ClientID: m.clientID, ClientHost: m.host, SessionTimeout: m.sessionTimeout}
}
