//go:build e2e

package differential

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A pendingJoin is a JoinGroup request, which waits for the other members.
type pendingJoin struct {
	done chan struct{}
	resp kmsg.Response
	err  error
}

func (s *session) startJoin(g *group, m *member) *pendingJoin {
	req := &kmsg.JoinGroupRequest{
		Version: 9, Group: g.name, SessionTimeoutMillis: longTimeout, RebalanceTimeoutMillis: longTimeout,
		MemberID: m.id, InstanceID: m.instance, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: m.metadata}},
	}
	j := &pendingJoin{done: make(chan struct{})}
	go func() {
		defer close(j.done)
		j.resp, j.err = s.client.do(ownerHost, g.coordinator(), req)
	}()
	return j
}

func (j *pendingJoin) finished() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// finishJoin observes the response, except for who leads: Kafka picks any member.
func (s *session) finishJoin(j *pendingJoin, m *member) *kmsg.JoinGroupResponse {
	<-j.done
	s.check(j.err)
	resp := j.resp.(*kmsg.JoinGroupResponse)
	if resp.MemberID != "" {
		m.id = resp.MemberID
		s.names[m.id] = fmt.Sprint("member", m.slot)
	}
	if s.observe(resp, "LeaderID", "Members", "SkipAssignment") {
		m.epoch = resp.Generation
	}
	return resp
}

func (s *session) joinClassic(g *group, m *member) {
	g.joins++
	subscription := kmsg.ConsumerMemberMetadata{Topics: m.topicNames(), UserData: fmt.Append(nil, g.joins)}
	m.metadata = subscription.AppendTo(nil)
	if old := g.member(m.slot); old != nil && g.protocol == classic {
		if m.instance != nil && s.chance(50) {
			m.topics, m.metadata = old.topics, old.metadata // a restart, which needs no rebalance
		} else {
			m.id = old.id
		}
	}
	if m.id == "" && m.instance == nil && s.finishJoin(s.startJoin(g, m), m).ErrorCode != kerr.MemberIDRequired.Code {
		return
	}

	j := s.startJoin(g, m)
	alone := !slices.ContainsFunc(g.members, func(other *member) bool { return other.slot != m.slot })
	s.await("a rebalance", func() bool { return j.finished() || !alone && s.classicState(g) == "PreparingRebalance" })
	if j.finished() && (j.err != nil || errorCode(j.resp) != 0) {
		s.finishJoin(j, m)
		return
	}
	g.protocol = classic
	g.remove(m)
	others := slices.Clone(g.members)
	g.members = append(g.members, m)
	if j.finished() {
		others = nil
	}
	s.rebalance(g, map[*member]*pendingJoin{m: j}, others)
}

func (s *session) classicState(g *group) string {
	resp := s.probe(g.coordinator(), &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{g.name}})
	return resp.(*kmsg.DescribeGroupsResponse).Groups[0].State
}

func (s *session) leaveClassic(g *group, m *member) {
	leaving := []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.instance}}
	s.compare(g.coordinator(), &kmsg.LeaveGroupRequest{Version: 5, Group: g.name, Members: leaving})
	s.rebalance(g, map[*member]*pendingJoin{}, g.members)
}

// rebalance lets the late members learn of the rebalance and join, and then syncs all that
// have joined. Members try to commit in both stages.
func (s *session) rebalance(g *group, joins map[*member]*pendingJoin, late []*member) {
	for _, m := range late {
		s.compare(g.coordinator(), classicHeartbeatRequest(g, m))
		p := s.topics[0].partitions[0]
		offset := int64(m.epoch)
		s.compare(g.coordinator(), commitRequest(9, g, m, p, offset))
	}
	for _, m := range late {
		joins[m] = s.startJoin(g, m)
	}

	var joined []*member
	var leader *member
	var subscriptions []kmsg.JoinGroupResponseMember
	for _, m := range g.members {
		if joins[m] == nil {
			continue
		}
		if resp := s.finishJoin(joins[m], m); resp.LeaderID == m.id && !resp.SkipAssignment {
			leader = m
			subscriptions = resp.Members
		}
		joined = append(joined, m)
	}
	if leader != nil {
		s.record("JoinGroup of the leader", s.normalize(subscriptions))
		s.compare(g.coordinator(), commitRequest(9, g, leader, s.topics[0].partitions[0], 0))
		s.must(g.coordinator(), syncRequest(g, leader, g.members))
	}
	for _, m := range joined {
		s.compare(g.coordinator(), syncRequest(g, m, nil))
	}
}

func syncRequest(g *group, m *member, assigned []*member) *kmsg.SyncGroupRequest {
	req := &kmsg.SyncGroupRequest{
		Version: 5, Group: g.name, Generation: m.epoch, MemberID: m.id, InstanceID: m.instance,
		ProtocolType: new("consumer"), Protocol: new("range"),
	}
	for _, to := range assigned {
		assignment := kmsg.ConsumerMemberAssignment{UserData: fmt.Append(nil, to.slot, "@", m.epoch)}
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: to.id, MemberAssignment: assignment.AppendTo(nil)})
	}
	return req
}

func classicHeartbeatRequest(g *group, m *member) *kmsg.HeartbeatRequest {
	return &kmsg.HeartbeatRequest{Version: 4, Group: g.name, Generation: m.epoch, MemberID: m.id, InstanceID: m.instance}
}
