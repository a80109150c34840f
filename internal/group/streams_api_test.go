package group

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// stateful returns the partitions of the member's stateful tasks in a role.
func (m *testMember) stateful(role epoch.Role) []int32 {
	for r, partitions := range m.assigned.ByResource() {
		if r.Subtopology == "stateful" && r.Role == role {
			return partitions
		}
	}
	return nil
}

func TestStandbyInAnotherZoneTakesOver(t *testing.T) {
	for leaving := range 4 {
		b := newStreamsBed(t, 4, "group.streams.rack.aware.assignment.tags", "zone")
		var members []*testMember
		for _, id := range []string{"a1", "a2", "b1", "b2"} {
			members = append(members, &testMember{id: id, process: id, zone: id[:1]})
		}
		b.settle(members...)
		gone := members[leaving]
		task := gone.stateful(epoch.Active)[0]
		standby := members[slices.IndexFunc(members, func(m *testMember) bool { return slices.Contains(m.stateful(epoch.Standby), task) })]
		if standby.zone == gone.zone {
			t.Errorf("the standby of %s is %s, want another zone", gone.id, standby.id)
		}
		want := slices.Sorted(slices.Values(append(standby.stateful(epoch.Active), task)))
		gone.epoch = epoch.LeaveEpoch
		b.beat(gone)
		b.settle(slices.Delete(members, leaving, leaving+1)...)
		if got := standby.stateful(epoch.Active); !slices.Equal(got, want) {
			t.Errorf("after %s left, %s runs %v, want %v", gone.id, standby.id, got, want)
		}
	}
}

func TestStreamsAssignmentFollowsConfigsAndTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStreamsBed(t, 2, "group.streams.initial.rebalance.delay.ms", "3000")
		x, y := &testMember{id: "x", process: "x"}, &testMember{id: "y", process: "y"}
		wantEach := func(tasks int, state string) {
			t.Helper()
			b.settle(x, y)
			b.wantAssigned(x, tasks)
			b.wantAssigned(y, tasks)
			b.wantGroup(streams.Type, state, 2)
		}
		wantEach(0, epoch.Assigning)
		time.Sleep(3 * time.Second)
		wantEach(3, epoch.Stable)
		b.change(metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{"streams.num.standby.replicas": "0"}})
		wantEach(2, epoch.Stable)
		b.deleteTopic("in")
		wantEach(0, streams.NotReady)
	})
}

func TestTopologyChangesOnlyInEmptyGroup(t *testing.T) {
	b := newStreamsBed(t, 1)
	b.createTopic("wide", 5)
	old, next := &testMember{id: "old", process: "p"}, &testMember{id: "next", process: "p", topics: []string{"wide"}}
	setGraph := func(member string, topologyEpoch int32) error {
		return b.SetStreamsGraph(t.Context(), time.Now(), "g", member, topologyEpoch, []byte(member))
	}
	wantGraph := func(want string) {
		t.Helper()
		b.restart()
		if d, err := b.DescribeStreams(t.Context(), time.Now(), "g"); err != nil || string(d.Graph) != want {
			t.Errorf("graph: got %q, %v; want %q", d.Graph, err, want)
		}
	}
	b.beat(old)
	b.must(setGraph("old", 0))
	wantCode(t, "graph of another epoch", setGraph("old", 1), kafka.InvalidRequest)
	wantCode(t, "graph from a non-member", setGraph("next", 0), kafka.UnknownMemberID)
	wantGraph("old")
	b.wantRejected(next, kafka.InvalidRequest)
	old.epoch = epoch.LeaveEpoch
	b.beat(old, next)
	b.wantAssigned(next, 6)
	wantGraph("")
}

func TestTasksOfShrunkenTopicAreRevoked(t *testing.T) {
	b, m := newStreamsBed(t, 1), &testMember{id: "m", process: "p"}
	b.settle(m)
	b.createTopic("b", 1)
	b.beat(m)
	m.quiet = false // reports the task that it has yet to close
	b.settle(m)
	b.wantAssigned(m, 2)
	m.owned, m.quiet = epoch.Set{{Subtopology: "stateless", Partition: 1}}, false
	b.wantRejected(m, kafka.InvalidRequest)
}
