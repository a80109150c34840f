package integration

import (
	"reflect"
	"slices"
	"strconv"

	"kaasd/internal/broker"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// longestSessionMs is the default of group.max.session.timeout.ms. The fixtures send no heartbeats.
const longestSessionMs = 1_800_000

// longestSessions gives the same session to the groups for which the broker chooses it.
func longestSessions(c *broker.Config) {
	for _, groupType := range []string{"consumer", "share"} {
		c.Properties["group."+groupType+".max.session.timeout.ms"] = strconv.Itoa(longestSessionMs)
		c.Properties["group."+groupType+".session.timeout.ms"] = strconv.Itoa(longestSessionMs)
	}
}

// memberFixture is a group member that a recorded exchange requires.
type memberFixture struct {
	group, protocolType string
	instance            *string
	protocols           []message.JoinGroupProtocol
	unsynced            bool
}

// membership is what kaasd assigned to a member.
type membership struct {
	id         string
	generation int32
}

// join adds the member to its group, and syncs it unless m.unsynced is set.
func (s *replayFixture) join(m memberFixture) membership {
	if m.protocolType == "" {
		m.protocolType = "consumer"
	}
	if len(m.protocols) == 0 {
		m.protocols = []message.JoinGroupProtocol{{Name: "range", Metadata: []byte("x")}}
	}
	p := dial(s.t, s.b.Plain)
	req := &message.JoinGroupRequest{GroupID: m.group, SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: longestSessionMs, GroupInstanceID: m.instance,
		ProtocolType: m.protocolType, Protocols: m.protocols}
	resp := call[message.JoinGroupResponse](p, 9, req)
	if resp.ErrorCode == kafka.MemberIDRequired {
		req.MemberID = resp.MemberID
		resp = call[message.JoinGroupResponse](p, 9, req)
	}
	if resp.ErrorCode != kafka.NoError {
		s.t.Fatalf("join %s: %s", m.group, resp.ErrorCode)
	}
	if !m.unsynced {
		call[message.SyncGroupResponse](p, 5, &message.SyncGroupRequest{GroupID: m.group, GenerationID: resp.GenerationID, MemberID: resp.MemberID, GroupInstanceID: m.instance,
			ProtocolType: &m.protocolType, ProtocolName: resp.ProtocolName, Assignments: []message.SyncGroupAssignment{{MemberID: resp.MemberID, Assignment: []byte("x")}}})
	}
	return membership{resp.MemberID, resp.GenerationID}
}

// prepareGroups creates the groups that the response implies and substitutes their
// member IDs in the request.
func (s *replayFixture) prepareGroups() {
	switch m := s.req.(type) {
	case *message.JoinGroupRequest:
		if s.code() == kafka.NoError && m.MemberID != "" {
			s.substituteMember(&m.MemberID, nil, s.join(memberFixture{group: m.GroupID, protocolType: m.ProtocolType, instance: m.GroupInstanceID, protocols: m.Protocols}))
		}
	case *message.SyncGroupRequest:
		if s.code() == kafka.NoError {
			s.prepareSync(m)
		}
	case *message.HeartbeatRequest:
		if code := s.code(); code == kafka.NoError || code == kafka.RebalanceInProgress {
			s.substituteMember(&m.MemberID, &m.GenerationID, s.join(memberFixture{group: m.GroupID, instance: m.GroupInstanceID}))
			if code == kafka.RebalanceInProgress {
				s.startRebalance(m.GroupID)
			}
		}
	case *message.LeaveGroupRequest:
		s.prepareLeave(m)
	case *message.OffsetCommitRequest:
		switch code := firstCode(s.recorded); {
		case m.MemberID != "" && code == kafka.NoError:
			s.substituteMember(&m.MemberID, &m.GenerationIDOrMemberEpoch, s.join(memberFixture{group: m.GroupID, instance: m.GroupInstanceID}))
		case code == kafka.UnknownMemberID:
			s.join(memberFixture{group: m.GroupID})
		}
	case *message.OffsetFetchRequest:
		s.prepareOffsets(m)
	case *message.DeleteGroupsRequest:
		for _, r := range s.recorded.(*message.DeleteGroupsResponse).Results {
			if state := map[kafka.Code]string{0: "Empty", kafka.NonEmptyGroup: "Stable"}[r.ErrorCode]; state != "" {
				s.createGroup(r.GroupID, state, "", nil)
			}
		}
	case *message.OffsetDeleteRequest:
		if s.recorded.(*message.OffsetDeleteResponse).ErrorCode == kafka.NoError {
			s.createGroup(m.GroupID, "Empty", "", nil)
		}
	case *message.DescribeGroupsRequest:
		for _, g := range s.recorded.(*message.DescribeGroupsResponse).Groups {
			var instance *string
			for _, member := range g.Members {
				instance = member.GroupInstanceID
			}
			s.createGroup(g.GroupID, g.GroupState, g.ProtocolType, instance)
		}
	case *message.ConsumerGroupHeartbeatRequest:
		if s.code() == kafka.NoError {
			s.joinConsumer(m.GroupID, message.ConsumerGroupDescribeMember{MemberID: m.MemberID, SubscribedTopicNames: m.SubscribedTopicNames})
		}
	case *message.ConsumerGroupDescribeRequest:
		for _, g := range s.recorded.(*message.ConsumerGroupDescribeResponse).Groups {
			for _, member := range g.Members {
				s.joinConsumer(g.GroupID, member)
			}
			if g.GroupState == "Empty" {
				s.joinConsumer(g.GroupID, message.ConsumerGroupDescribeMember{MemberID: "m", MemberEpoch: -1})
			}
		}
	case *message.ListGroupsRequest:
		for _, g := range s.recorded.(*message.ListGroupsResponse).Groups {
			s.createGroup(g.GroupID, g.GroupState, g.ProtocolType, nil)
		}
	}
}

// joinConsumer adds a member and creates its topics. With a negative epoch, it then leaves.
func (s *replayFixture) joinConsumer(group string, m message.ConsumerGroupDescribeMember) {
	for _, name := range m.SubscribedTopicNames {
		call[message.MetadataResponse](s.admin, 1, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}})
	}
	for _, epoch := range []int32{0, min(m.MemberEpoch, 0)} {
		call[message.ConsumerGroupHeartbeatResponse](s.admin, 1, &message.ConsumerGroupHeartbeatRequest{GroupID: group, MemberID: m.MemberID, MemberEpoch: epoch,
			InstanceID: m.InstanceID, SubscribedTopicNames: append([]string{}, m.SubscribedTopicNames...), TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}})
	}
}

// startRebalance joins a second member, which leaves the group in PreparingRebalance.
func (s *replayFixture) startRebalance(group string) {
	p := dial(s.t, s.b.Plain)
	p.send(3, &message.JoinGroupRequest{GroupID: group, SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: longestSessionMs, ProtocolType: "consumer",
		Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: []byte("x")}}})
	eventually(s.t, "the group is rebalancing", func() bool {
		return call[message.DescribeGroupsResponse](s.admin, 5, &message.DescribeGroupsRequest{Groups: []string{group}}).Groups[0].GroupState == "PreparingRebalance"
	})
}

// code returns the top-level error code of the recorded response.
func (s *replayFixture) code() kafka.Code {
	return reflect.ValueOf(s.recorded).Elem().FieldByName("ErrorCode").Interface().(kafka.Code)
}

// firstCode returns the first error code at any depth of a response.
func firstCode(result any) kafka.Code {
	var t topicFixture
	t.scan(reflect.ValueOf(result).Elem())
	return t.codes[0]
}

// substituteMember overwrites the request's member ID and, if not nil, its generation.
func (s *replayFixture) substituteMember(id *string, generation *int32, ours membership) {
	*id, s.modified = ours.id, true
	if generation != nil {
		*generation = ours.generation
	}
}

// prepareSync creates the sender of a SyncGroup request: a leader that has yet to
// assign, or a member that already has an assignment.
func (s *replayFixture) prepareSync(m *message.SyncGroupRequest) {
	var protocols []message.JoinGroupProtocol
	if m.ProtocolName != nil {
		protocols = []message.JoinGroupProtocol{{Name: *m.ProtocolName, Metadata: []byte("x")}}
	}
	isLeader := slices.ContainsFunc(m.Assignments, func(a message.SyncGroupAssignment) bool { return a.MemberID == m.MemberID })
	recorded := m.MemberID
	ours := s.join(memberFixture{group: m.GroupID, protocolType: stringOrEmpty(m.ProtocolType), instance: m.GroupInstanceID, protocols: protocols, unsynced: isLeader})
	s.substituteMember(&m.MemberID, &m.GenerationID, ours)
	for i := range m.Assignments {
		if m.Assignments[i].MemberID == recorded {
			m.Assignments[i].MemberID = ours.id
		}
	}
}

func (s *replayFixture) prepareLeave(m *message.LeaveGroupRequest) {
	if m.Members == nil && s.code() == kafka.NoError {
		s.substituteMember(&m.MemberID, nil, s.join(memberFixture{group: m.GroupID}))
		return
	}
	for i, result := range s.recorded.(*message.LeaveGroupResponse).Members {
		if result.ErrorCode != kafka.NoError {
			continue
		}
		left := &m.Members[i]
		named := left.MemberID != ""
		ours := s.join(memberFixture{group: m.GroupID, instance: left.GroupInstanceID})
		if named {
			s.substituteMember(&left.MemberID, nil, ours)
		}
		return // a second join would block on the rebalance
	}
}

// createGroup creates a group with the given state and protocol type.
func (s *replayFixture) createGroup(name, state, protocol string, instance *string) {
	m := memberFixture{group: name, protocolType: protocol, instance: instance}
	switch state {
	case "Empty", "": // old versions omit the state
		if protocol == "" {
			s.createTopic(&topicFixture{name: "offsets-of-" + name, partitions: 1})
			s.commit(name, "offsets-of-"+name, message.OffsetFetchResponsePartition{})
			return
		}
		ours := s.join(m)
		call[message.LeaveGroupResponse](s.admin, 2, &message.LeaveGroupRequest{GroupID: name, MemberID: ours.id})
	case "Stable":
		s.join(m)
	case "CompletingRebalance":
		m.unsynced = true
		s.join(m)
	}
}

// commit commits an offset for a group without members.
func (s *replayFixture) commit(group, topic string, p message.OffsetFetchResponsePartition) {
	resp := call[message.OffsetCommitResponse](s.admin, 9, &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{
		{Name: topic, Partitions: []message.OffsetCommitPartition{{PartitionIndex: p.PartitionIndex, CommittedOffset: p.CommittedOffset,
			CommittedLeaderEpoch: p.CommittedLeaderEpoch, CommittedMetadata: p.Metadata}}}}})
	if code := firstCode(resp); code != kafka.NoError {
		s.t.Fatalf("commit %s %s/%d: %s", group, topic, p.PartitionIndex, code)
	}
}

// prepareOffsets commits the offsets in the recorded response.
func (s *replayFixture) prepareOffsets(m *message.OffsetFetchRequest) {
	resp := s.recorded.(*message.OffsetFetchResponse)
	s.commitAll(m.GroupID, resp.Topics)
	for _, g := range resp.Groups {
		s.commitAll(g.GroupID, g.Topics)
	}
}

func (s *replayFixture) commitAll(group string, topics []message.OffsetFetchResponseTopic) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			if p.CommittedOffset >= 0 {
				s.commit(group, s.nameOf(t.Name, t.TopicID), p)
			}
		}
	}
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
