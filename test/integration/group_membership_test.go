package integration

import (
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// member is a member of group "g" that sends raw requests.
type member struct {
	*rawClient
	id         string
	instance   *string
	generation int32
	isLeader   bool
}

func (m *member) join() kafka.Code {
	m.t.Helper()
	resp := call[message.JoinGroupResponse](m.rawClient, 7, m.joinRequest())
	if resp.ErrorCode == kafka.NoError || resp.ErrorCode == kafka.MemberIDRequired {
		m.id, m.generation, m.isLeader = resp.MemberID, resp.GenerationID, resp.Leader == resp.MemberID
	}
	return resp.ErrorCode
}

func (m *member) joinRequest() *message.JoinGroupRequest {
	return &message.JoinGroupRequest{GroupID: "g", MemberID: m.id, GroupInstanceID: m.instance, SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: 30_000,
		ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: []byte("\x00\x01\x00\x00\x00\x01\x00\x01t\xff\xff\xff\xff")}}}
}

func (m *member) sync() kafka.Code {
	m.t.Helper()
	req := &message.SyncGroupRequest{GroupID: "g", GenerationID: m.generation, MemberID: m.id, GroupInstanceID: m.instance}
	if m.isLeader {
		req.Assignments = []message.SyncGroupAssignment{{MemberID: m.id, Assignment: []byte("all")}}
	}
	return call[message.SyncGroupResponse](m.rawClient, 3, req).ErrorCode
}

func (m *member) heartbeat() kafka.Code {
	m.t.Helper()
	return call[message.HeartbeatResponse](m.rawClient, 3, &message.HeartbeatRequest{GroupID: "g", GenerationID: m.generation, MemberID: m.id, GroupInstanceID: m.instance}).ErrorCode
}

func (m *member) commit(offset int64) kafka.Code {
	m.t.Helper()
	return call[message.OffsetCommitResponse](m.rawClient, 7, &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: m.generation, MemberID: m.id, GroupInstanceID: m.instance,
		Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{CommittedOffset: offset, CommittedLeaderEpoch: -1}}}},
	}).Topics[0].Partitions[0].ErrorCode
}

func (p *rawClient) describeGroup() message.DescribeGroupsResponseGroup {
	p.t.Helper()
	return call[message.DescribeGroupsResponse](p, 5, &message.DescribeGroupsRequest{Groups: []string{"g"}}).Groups[0]
}

// The first join only assigns a member ID (KIP-394). A client that never rejoins with
// its ID does not become a member.
func TestJoinRequiresMemberID(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, noRebalanceDelay)
	m := &member{rawClient: dial(t, b.Plain)}
	if code := m.join(); code != kafka.MemberIDRequired || m.id == "" {
		t.Fatalf("the first join: %s, id %q", code, m.id)
	}
	if got := m.describeGroup(); len(got.Members) != 0 || got.GroupState == "PreparingRebalance" {
		t.Errorf("group with only a pending member: %+v", got)
	}
	pending := &member{rawClient: dial(t, b.Plain)}
	if code := pending.join(); code != kafka.MemberIDRequired || pending.id == m.id {
		t.Fatalf("first join of another client: %s, id %q", code, pending.id)
	}
	if code := m.join(); code != kafka.NoError || m.generation != 1 || !m.isLeader {
		t.Fatalf("the second join: %s, generation %d", code, m.generation)
	}
	if code := m.sync(); code != kafka.NoError {
		t.Fatal(code)
	}
	if got := m.describeGroup(); len(got.Members) != 1 || got.Members[0].MemberID != m.id || got.GroupState != "Stable" {
		t.Errorf("got %+v", got)
	}
	if code := m.heartbeat(); code != kafka.NoError {
		t.Errorf("heartbeat with another member pending: got %s, want NONE", code)
	}
	if got := scrape(t, b).sum("kaasd_group_members", "group", "g"); got != 1 {
		t.Errorf("kaasd_group_members = %v, want 1", got)
	}
}

// A restarted static member keeps its generation, and every request with the old member
// ID gets FENCED_INSTANCE_ID (KIP-345).
func TestReplacedStaticMemberIsFenced(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		old := &member{rawClient: dial(t, b.Plain), instance: new("one")}
		old.newTopic("t")
		if joined, synced := old.join(), old.sync(); joined != kafka.NoError || synced != kafka.NoError {
			t.Fatal(joined, synced)
		}
		for round := range 3 {
			if round == 1 { // static membership survives a broker restart
				b = restart()
				old.rawClient = dial(t, b.Plain)
			}
			current := &member{rawClient: dial(t, b.Plain), instance: new("one")}
			if joined, synced := current.join(), current.sync(); joined != kafka.NoError || synced != kafka.NoError || current.generation != 1 || current.id == old.id {
				t.Fatalf("round %d: join %s, sync %s, generation %d, ID %s, old ID %s", round, joined, synced, current.generation, current.id, old.id)
			}
			for what, send := range map[string]func() kafka.Code{
				"heartbeat": old.heartbeat, "sync": old.sync, "join": old.join, "commit": func() kafka.Code { return old.commit(1) }, "leave": old.leave,
			} {
				if code := send(); code != kafka.FencedInstanceID {
					t.Errorf("round %d: %s with the old ID: got %s, want FENCED_INSTANCE_ID", round, what, code)
				}
			}
			if heartbeat, committed := current.heartbeat(), current.commit(2); heartbeat != kafka.NoError || committed != kafka.NoError {
				t.Errorf("round %d: heartbeat %s, commit %s", round, heartbeat, committed)
			}
			if got := current.describeGroup(); len(got.Members) != 1 || got.Members[0].MemberID != current.id || got.GroupState != "Stable" {
				t.Errorf("round %d: got %+v, want a stable group with the new member", round, got)
			}
			old = current
		}
	}, noRebalanceDelay)
}

func (m *member) leave() kafka.Code {
	m.t.Helper()
	resp := call[message.LeaveGroupResponse](m.rawClient, 3, &message.LeaveGroupRequest{GroupID: "g",
		Members: []message.LeaveGroupMember{{MemberID: m.id, GroupInstanceID: m.instance}}})
	if resp.ErrorCode != kafka.NoError {
		return resp.ErrorCode
	}
	return resp.Members[0].ErrorCode
}

// While a group has members, only members of the current generation may commit.
func TestOffsetCommitChecksMembership(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, noRebalanceDelay)
	nonMember := &member{rawClient: dial(t, b.Plain), generation: -1}
	nonMember.newTopic("t")
	if code := nonMember.commit(5); code != kafka.NoError {
		t.Errorf("non-member commit to a new group: %s", code)
	}
	m := &member{rawClient: dial(t, b.Plain)}
	m.join()
	m.join()
	if code := m.commit(6); code != kafka.RebalanceInProgress {
		t.Errorf("commit before SyncGroup: got %s, want REBALANCE_IN_PROGRESS", code)
	}
	if code := m.sync(); code != kafka.NoError {
		t.Fatal(code)
	}
	if code := nonMember.commit(7); code != kafka.UnknownMemberID {
		t.Errorf("non-member commit to an active group: got %s, want UNKNOWN_MEMBER_ID", code)
	}
	stale, unknownID := *m, *m
	stale.generation, unknownID.id = 7, "nobody"
	for name, c := range map[string]struct {
		committer *member
		want      kafka.Code
	}{"another generation": {&stale, kafka.IllegalGeneration}, "nobody": {&unknownID, kafka.UnknownMemberID}, "the member": {m, kafka.NoError}} {
		if code := c.committer.commit(8); code != c.want {
			t.Errorf("%s: %s, want %s", name, code, c.want)
		}
	}
	if code := m.leave(); code != kafka.NoError {
		t.Fatal(code)
	}
	if code := nonMember.commit(9); code != kafka.NoError {
		t.Errorf("non-member commit to an empty group: %s", code)
	}
}
