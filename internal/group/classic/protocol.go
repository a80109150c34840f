package classic

import (
	"maps"
	"slices"
)

// Protocol is an assignor that a member supports, with the member's metadata
// for it.
type Protocol struct {
	Name     string
	Metadata []byte
}

// compatible reports whether a join has the group's protocol type and a
// protocol that all members support.
func (g *Group) compatible(r *JoinRequest) bool {
	if len(g.ordered) == 0 {
		return true
	}
	return r.ProtocolType == g.protocolType && slices.ContainsFunc(r.Protocols, func(p Protocol) bool { return g.allSupport(p.Name) })
}

func (g *Group) allSupport(protocol string) bool { return g.support[protocol] == len(g.ordered) }

// count adds a member's size and protocols to the group's totals (sign 1) or
// subtracts them (sign -1). A protocol that is listed twice counts once.
func (g *Group) count(m *member, sign int) {
	g.memberBytes += int64(sign) * m.size
	counted := make(map[string]bool, len(m.protocols))
	for _, p := range m.protocols {
		if counted[p.Name] {
			continue
		}
		counted[p.Name] = true
		if g.support[p.Name] += sign; g.support[p.Name] == 0 {
			delete(g.support, p.Name)
		}
	}
	g.shrinkSupport()
}

// shrinkSupport reallocates a mostly empty support map, because Go maps do not
// release memory on delete.
func (g *Group) shrinkSupport() {
	const small = 1000
	g.peakProtocols = max(g.peakProtocols, len(g.support))
	if g.peakProtocols > small && len(g.support) < g.peakProtocols/4 {
		support := make(map[string]int, len(g.support))
		maps.Copy(support, g.support)
		g.support, g.peakProtocols = support, len(support)
	}
}

// selectProtocol returns the protocol with the most votes. The oldest member's
// order of preference breaks ties.
func (g *Group) selectProtocol() string {
	votes := map[string]int{}
	for _, m := range g.ordered {
		votes[g.vote(m)]++
	}
	best := g.vote(g.ordered[0])
	for _, p := range g.ordered[0].protocols {
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	return best
}

// vote returns the first of m's protocols that all members support.
func (g *Group) vote(m *member) string {
	for _, p := range m.protocols {
		if g.allSupport(p.Name) {
			return p.Name
		}
	}
	return ""
}
