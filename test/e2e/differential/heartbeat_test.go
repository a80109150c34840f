//go:build e2e

package differential

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Member epochs with a special meaning in consumer, streams and share groups.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2
)

const subtopology = "0"

// heartbeatChoices are assignorChoices in heartbeat responses.
var heartbeatChoices = []string{"MemberEpoch", "Assignment", "ActiveTasks", "StandbyTasks", "WarmupTasks", "EndpointInformationEpoch", "Status"}

func (s *session) joinByHeartbeat(g *group, protocol protocolName, m *member) {
	if protocol == streams {
		m.topics = s.topics[:1] // the topology is fixed
	}
	old := g.member(m.slot)
	if old != nil && g.protocol == protocol {
		if old.instance == nil || s.chance(50) {
			old.topics = m.topics
			s.reconcile(g)
			return
		}
		old.epoch = staticLeaveEpoch
		s.observe(s.beat(g, protocol, old), heartbeatChoices...)
	}

	g.joins++
	m.id = fmt.Sprintf("%smember%d-%d", s.prefix, m.slot, g.joins)
	if !s.observe(s.beat(g, protocol, m), heartbeatChoices...) {
		return
	}
	g.protocol = protocol
	g.remove(m)
	g.members = append(g.members, m)
	s.reconcile(g)
}

func (s *session) leaveByHeartbeat(g *group, m *member) {
	m.epoch = leaveEpoch
	s.observe(s.beat(g, g.protocol, m), heartbeatChoices...)
	s.reconcile(g)
}

// reconcile sends heartbeats until nothing changes and the members own all partitions of
// their topics. Except in a share group, each partition must have one owner.
func (s *session) reconcile(g *group) {
	want := map[string][]int32{}
	for _, m := range g.members {
		for _, t := range m.topics {
			key := string(t.id[:])
			if g.protocol == streams {
				key = subtopology
			}
			if t.count > 0 {
				want[key] = []int32{0, 1, 2}[:t.count]
			}
		}
	}
	s.await("a complete assignment", func() bool {
		changed := false
		got := map[string][]int32{}
		for _, m := range g.members {
			before := fmt.Sprint(m.epoch, m.owned)
			s.check(kerr.ErrorForCode(errorCode(s.beat(g, g.protocol, m))))
			changed = changed || fmt.Sprint(m.epoch, m.owned) != before
			for key, partitions := range m.owned {
				got[key] = slices.Sorted(slices.Values(slices.Concat(got[key], partitions)))
				if g.protocol == share {
					got[key] = slices.Compact(got[key])
				}
			}
		}
		maps.DeleteFunc(got, func(_ string, partitions []int32) bool { return len(partitions) == 0 })
		return !changed && maps.EqualFunc(got, want, slices.Equal)
	})
	s.compareGroup(g)
}

// beat sends one heartbeat, and updates the member from the response.
func (s *session) beat(g *group, protocol protocolName, m *member) kmsg.Response {
	switch protocol {
	case consumer:
		return s.consumerBeat(g, m)
	case streams:
		return s.streamsBeat(g, m)
	}
	return s.shareBeat(g, m)
}

func (s *session) consumerBeat(g *group, m *member) kmsg.Response {
	req := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: g.name, MemberID: m.id, MemberEpoch: m.epoch, InstanceID: m.instance,
		RebalanceTimeoutMillis: longTimeout, SubscribedTopicNames: m.topicNames(), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	for id, partitions := range m.owned {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: [16]byte([]byte(id)), Partitions: partitions})
	}
	resp := s.send(g.coordinator(), req).(*kmsg.ConsumerGroupHeartbeatResponse)
	m.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		m.owned = map[string][]int32{}
		for _, t := range resp.Assignment.Topics {
			m.owned[string(t.TopicID[:])] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return resp
}

func (s *session) shareBeat(g *group, m *member) kmsg.Response {
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: g.name, MemberID: m.id, MemberEpoch: m.epoch, SubscribedTopicNames: m.topicNames()}
	resp := s.send(g.coordinator(), req).(*kmsg.ShareGroupHeartbeatResponse)
	m.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		m.owned = map[string][]int32{}
		for _, t := range resp.Assignment.TopicPartitions {
			m.owned[string(t.TopicID[:])] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return resp
}

func (s *session) streamsBeat(g *group, m *member) kmsg.Response {
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Version: 1, Group: g.name, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: longTimeout, ProcessID: new("process"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
	}
	if m.epoch == joinEpoch {
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: subtopology, SourceTopics: m.topicNames()},
		}}
	}
	for id, partitions := range m.owned {
		// Kafka rejects a member that owns a task for which the recreated topic has no partition.
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p int32) bool { return p >= m.topics[0].count })
		req.ActiveTasks = append(req.ActiveTasks, kmsg.TaskIDs{SubtopologyID: id, Partitions: partitions})
	}
	resp := s.send(g.coordinator(), req).(*kmsg.StreamsGroupHeartbeatResponse)
	m.epoch = resp.MemberEpoch
	if resp.ActiveTasks != nil {
		m.owned = map[string][]int32{}
		for _, tasks := range resp.ActiveTasks {
			m.owned[tasks.SubtopologyID] = slices.Sorted(slices.Values(tasks.Partitions))
		}
	}
	return resp
}
