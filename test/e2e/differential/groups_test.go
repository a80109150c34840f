//go:build e2e

package differential

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type protocolName string

const (
	classic  protocolName = "classic"
	consumer protocolName = "consumer"
	streams  protocolName = "streams"
	share    protocolName = "share"
)

// Between steps, a group is stable or empty.
type group struct {
	name     string
	protocol protocolName // of the latest member
	members  []*member
	joins    int // makes member IDs and metadata unique
}

type member struct {
	slot     int
	id       string
	instance *string
	epoch    int32 // or generation
	topics   []*topic
	metadata []byte             // classic
	owned    map[string][]int32 // by topic ID or subtopology; other protocols
}

func (g *group) coordinator() route { return route{group: g.name} }

func (g *group) remove(m *member) {
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other.slot == m.slot })
}

func (g *group) member(slot int) *member {
	for _, m := range g.members {
		if m.slot == slot {
			return m
		}
	}
	return nil
}

func (m *member) topicNames() (names []string) {
	for _, t := range m.topics {
		names = append(names, t.name)
	}
	return names
}

func (s *session) setUpGroups() {
	for _, name := range []string{"g1", "g2"} {
		g := &group{name: s.prefix + name, protocol: classic}
		s.groups = append(s.groups, g)
		s.anchor(g)
	}
	s.shareGroup = &group{name: s.prefix + "queue", protocol: share}
	s.must(anyBroker, alterConfigsRequest(kmsg.ConfigResourceTypeGroupConfig, s.shareGroup.name, kmsg.IncrementalAlterConfigOpSet, "share.auto.offset.reset=earliest"))
	s.must(s.shareGroup.coordinator(), resetRequest(s.shareGroup, anchorPartition, 0))
	s.awaitMetadata()
}

func (s *session) pickGroup() *group {
	g := pickSkewed(s, s.groups...)
	s.about(g.object())
	return g
}

// joinGroup adds a member, changes its subscription, or restarts a static one.
func (s *session) joinGroup() {
	g := s.pickGroup()
	protocol := pick(s, classic, consumer, streams)
	mismatch := s.chance(10) && (protocol == streams || g.protocol == streams) // the other two would migrate
	if len(g.members) > 0 && !mismatch {
		protocol = g.protocol
	}
	m := &member{slot: s.rand.IntN(3), topics: pick(s, s.topics[:1], s.topics[1:], s.topics)}
	if m.slot == 0 && protocol != streams {
		m.instance = new("static")
	}
	s.describe("%s member %d of %s, subscribed to %v", protocol, m.slot, g.name, m.topicNames())
	if protocol == classic {
		s.joinClassic(g, m)
	} else {
		s.joinByHeartbeat(g, protocol, m)
	}
}

func (s *session) leaveGroup() { s.leave(s.pickGroup()) }

func (s *session) leave(g *group) {
	if len(g.members) == 0 {
		return
	}
	leaving := slices.Clone(g.members)
	if s.chance(60) {
		leaving = []*member{pick(s, leaving...)}
	}
	for _, m := range leaving {
		s.describe("%s member %d of %s", g.protocol, m.slot, g.name)
		g.remove(m)
		if g.protocol == classic {
			s.leaveClassic(g, m)
		} else {
			s.leaveByHeartbeat(g, m)
		}
	}
}

func (s *session) heartbeat() {
	g := s.pickGroup()
	if g.protocol != classic {
		s.describe("all members of %s", g.name)
		s.reconcile(g)
		return
	}
	from := s.pickCommitter(g)
	s.describe("%s, %s", g.name, from)
	s.compare(g.coordinator(), classicHeartbeatRequest(g, from.member))
}

func (s *session) describeGroup() { s.compareGroup(s.pickGroup()) }

// assignorChoices are the fields that depend on how an assignor breaks ties, and on the
// number of rebalances that it took.
var assignorChoices = []string{"Assignment", "TargetAssignment", "Epoch", "GroupEpoch", "AssignmentEpoch", "MemberEpoch"}

func (s *session) compareGroup(g *group) {
	s.describe("%s", g.name)
	s.about(g.object())
	names := []string{g.name}
	s.note(groupInTransaction, slices.ContainsFunc(s.producers, func(p *producer) bool { return p.committed[g] }))
	s.compare(g.coordinator(), &kmsg.DescribeGroupsRequest{Version: 6, Groups: names, IncludeAuthorizedOperations: true})
	implied := fields{}
	if len(g.members) == 0 {
		implied["State"] = "Empty"
	}
	s.imply(implied)
	switch g.protocol {
	case consumer:
		s.compare(g.coordinator(), &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: names}, assignorChoices...)
		s.imply(implied)
	case streams:
		s.compare(g.coordinator(), &kmsg.StreamsGroupDescribeRequest{Groups: names}, assignorChoices...)
		s.imply(implied)
	case share:
		s.compare(g.coordinator(), &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: names}, assignorChoices...)
	}
}

// listGroups returns the history's groups with their types and states.
func (s *session) listGroups() fields {
	f := fields{}
	for _, address := range s.system.addresses {
		resp := s.must(route{address: address}, &kmsg.ListGroupsRequest{Version: 5}).(*kmsg.ListGroupsResponse)
		for _, g := range resp.Groups {
			if name, ok := strings.CutPrefix(g.Group, s.prefix); ok {
				f[name] = fmt.Sprintf("%s/%s/%s", g.GroupType, g.ProtocolType, g.GroupState)
			}
		}
	}
	return f
}

func (s *session) compareGroupList() {
	s.describe("")
	s.about(s.groups[0].object(), s.groups[1].object())
	s.record("ListGroups", s.listGroups())
}

func (s *session) deleteGroup() {
	g := s.pickGroup()
	s.describe("%s", g.name)
	if s.compare(g.coordinator(), &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{g.name}}) {
		g.protocol = classic
		s.anchor(g)
		s.compareOffsets(g, false)
	}
}
