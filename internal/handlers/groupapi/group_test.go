package groupapi_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
)

// TestGroupLifecycle takes one member from joining to leaving, in each API version.
func TestGroupLifecycle(t *testing.T) {
	for level := range int16(10) {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			r := NewFixture(t)
			r.Topic("orders", 3)
			j := &groupClient{Peer: r.Connect(PlainListener), level: level}
			joined := j.NewMember(j.version(kafka.KeyJoinGroup), JoinRequest("g", ""))
			if joined.ErrorCode != 0 || joined.GenerationID != 1 || joined.Leader != joined.MemberID || len(joined.Members) != 1 || Deref(joined.ProtocolName) != "range" {
				t.Fatalf("%+v", joined)
			}
			j.syncAndHeartbeat(joined.MemberID)
			j.commitAndFetch(joined.MemberID)
			j.checkAdminAPIs()
			j.leaveAndDelete(joined.MemberID)
		})
	}
}

// groupClient uses the version of each API that is closest to level.
type groupClient struct {
	*Peer
	level int16
}

func (j *groupClient) version(key kafka.APIKey) int16 {
	api, _ := message.Lookup(key)
	return max(min(j.level, api.Max), api.Min)
}

func (j *groupClient) do(key kafka.APIKey, req codec.Message) codec.Message {
	j.T.Helper()
	return j.Send(key, j.version(key), req).Message
}

func (j *groupClient) syncAndHeartbeat(id string) {
	j.T.Helper()
	s := &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: id, ProtocolType: new("consumer"), ProtocolName: new("range"),
		Assignments: []message.SyncGroupAssignment{{MemberID: id, Assignment: []byte("all")}}}
	if got := j.do(kafka.KeySyncGroup, s).(*message.SyncGroupResponse); got.ErrorCode != 0 || string(got.Assignment) != "all" {
		j.T.Errorf("sync: %+v", got)
	}
	for generation, want := range map[int32]kafka.Code{1: 0, 2: kafka.IllegalGeneration} {
		if got := j.do(kafka.KeyHeartbeat, &message.HeartbeatRequest{GroupID: "g", GenerationID: generation, MemberID: id}).(*message.HeartbeatResponse); got.ErrorCode != want {
			j.T.Errorf("heartbeat of generation %d: %s", generation, got.ErrorCode)
		}
	}
}

func (j *groupClient) commitAndFetch(id string) {
	j.T.Helper()
	commit := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: 1, MemberID: id, RetentionTimeMs: -1, Topics: []message.OffsetCommitTopic{
		{Name: "orders", Partitions: []message.OffsetCommitPartition{{PartitionIndex: 1, CommittedOffset: 7, CommittedLeaderEpoch: 0, CommittedMetadata: new("note")},
			{PartitionIndex: 3}, {PartitionIndex: 0, CommittedMetadata: new(strings.Repeat("x", 4097))}, {PartitionIndex: 2, CommittedOffset: 5}}},
		{Name: "nope", Partitions: make([]message.OffsetCommitPartition, 1)}}}
	got := j.do(kafka.KeyOffsetCommit, commit).(*message.OffsetCommitResponse)
	want := []message.OffsetCommitResponseTopic{{Name: "orders", Partitions: []message.OffsetCommitResponsePartition{{PartitionIndex: 1},
		{PartitionIndex: 3, ErrorCode: kafka.UnknownTopicOrPartition}, {ErrorCode: kafka.OffsetMetadataTooLarge}, {PartitionIndex: 2}}},
		{Name: "nope", Partitions: []message.OffsetCommitResponsePartition{{ErrorCode: kafka.UnknownTopicOrPartition}}}}
	if diff := cmp.Diff(want, got.Topics); diff != "" {
		j.T.Error(diff)
	}
	requested := []message.OffsetFetchTopic{{Name: "orders", PartitionIndexes: []int32{1, 0, 9}}, {Name: "nope", PartitionIndexes: []int32{0}}}
	if got, want := j.fetchOffsets("g", requested), "orders/1:7 note orders/0:-1  orders/9:-1  nope/0:-1 "; got != want {
		j.T.Errorf("got %q, want %q", got, want)
	}
	if j.version(kafka.KeyOffsetFetch) >= 2 {
		if got, want := j.fetchOffsets("g", nil), "orders/1:7 note orders/2:5 "; got != want {
			j.T.Errorf("got %q, want %q", got, want)
		}
	}
}

// fetchOffsets returns the committed offsets as text.
func (j *groupClient) fetchOffsets(name string, requested []message.OffsetFetchTopic) string {
	j.T.Helper()
	req := &message.OffsetFetchRequest{GroupID: name, Topics: requested, Groups: []message.OffsetFetchGroup{{GroupID: name, MemberEpoch: -1, Topics: requested}}}
	resp := j.do(kafka.KeyOffsetFetch, req).(*message.OffsetFetchResponse)
	topics, code := resp.Topics, resp.ErrorCode
	if j.version(kafka.KeyOffsetFetch) >= 8 {
		topics, code = resp.Groups[0].Topics, resp.Groups[0].ErrorCode
	}
	if code != 0 {
		return code.String()
	}
	var parts []string
	for _, t := range topics {
		for _, p := range t.Partitions {
			parts = append(parts, fmt.Sprintf("%s/%d:%d %s", t.Name, p.PartitionIndex, p.CommittedOffset, Deref(p.Metadata)))
		}
	}
	return strings.Join(parts, " ")
}

// checkAdminAPIs checks DescribeGroups, ListGroups and OffsetDelete on the stable group.
func (j *groupClient) checkAdminAPIs() {
	j.T.Helper()
	got := j.do(kafka.KeyDescribeGroups, &message.DescribeGroupsRequest{Groups: []string{"g", "nope"}, IncludeAuthorizedOperations: true}).(*message.DescribeGroupsResponse)
	g, nope := got.Groups[0], got.Groups[1]
	if g.ErrorCode != 0 || g.GroupState != "Stable" || g.ProtocolType != "consumer" || g.ProtocolData != "range" || len(g.Members) != 1 ||
		g.Members[0].ClientID != "tester" || g.Members[0].ClientHost != "/10.0.0.7" || string(g.Members[0].MemberAssignment) != "all" {
		j.T.Errorf("%+v", g)
	}
	version := j.version(kafka.KeyDescribeGroups)
	if version >= 3 && g.AuthorizedOperations != 3400 {
		j.T.Errorf("operations %d", g.AuthorizedOperations)
	}
	if nope.GroupState != "Dead" || (nope.ErrorCode == kafka.GroupIDNotFound) != (version >= 6) {
		j.T.Errorf("%+v", nope)
	}
	list := j.do(kafka.KeyListGroups, new(message.ListGroupsRequest)).(*message.ListGroupsResponse)
	if list.ErrorCode != 0 || len(list.Groups) != 1 || list.Groups[0].GroupID != "g" || list.Groups[0].ProtocolType != "consumer" {
		j.T.Errorf("%+v", list)
	}
	drop := &message.OffsetDeleteRequest{GroupID: "g", Topics: []message.OffsetDeleteTopic{{Name: "orders", Partitions: make([]message.OffsetDeletePartition, 1)}}}
	if got := j.do(kafka.KeyOffsetDelete, drop).(*message.OffsetDeleteResponse); got.ErrorCode != 0 || got.Topics[0].Partitions[0].ErrorCode != kafka.GroupSubscribedToTopic {
		j.T.Errorf("%+v", got)
	}
}

func (j *groupClient) leaveAndDelete(id string) {
	j.T.Helper()
	remove := func() kafka.Code {
		return j.do(kafka.KeyDeleteGroups, &message.DeleteGroupsRequest{GroupsNames: []string{"g"}}).(*message.DeleteGroupsResponse).Results[0].ErrorCode
	}
	if got := remove(); got != kafka.NonEmptyGroup {
		j.T.Errorf("delete: %s", got)
	}
	left := j.do(kafka.KeyLeaveGroup, &message.LeaveGroupRequest{GroupID: "g", MemberID: id, Members: []message.LeaveGroupMember{{MemberID: id}, {GroupInstanceID: new("none")}}}).(*message.LeaveGroupResponse)
	if left.ErrorCode != 0 {
		j.T.Errorf("%+v", left)
	}
	if j.version(kafka.KeyLeaveGroup) >= 3 && (left.Members[0].ErrorCode != 0 || left.Members[1].ErrorCode != kafka.UnknownMemberID) {
		j.T.Errorf("%+v", left)
	}
	if got := remove(); got != kafka.NoError {
		j.T.Errorf("delete: %s", got)
	}
	if got := remove(); got != kafka.GroupIDNotFound {
		j.T.Errorf("delete: %s", got)
	}
}

func TestListGroupsFilters(t *testing.T) {
	r := NewFixture(t)
	r.Topic("orders", 1)
	p := r.Connect(PlainListener)
	p.NewMember(0, JoinRequest("joining", ""))
	p.Send(kafka.KeyOffsetCommit, 2, &message.OffsetCommitRequest{GroupID: "empty", GenerationIDOrMemberEpoch: -1, RetentionTimeMs: -1,
		Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: make([]message.OffsetCommitPartition, 1)}}})
	for _, tt := range []struct {
		states, types []string
		want          string
	}{
		{nil, nil, "empty//Empty/classic joining/consumer/CompletingRebalance/classic"},
		{[]string{"empty", "Dead"}, []string{"CLASSIC"}, "empty//Empty/classic"},
		{[]string{"stable"}, nil, ""},
		{nil, []string{"consumer", "Share"}, ""},
		{nil, []string{"consumer", "classic"}, "empty//Empty/classic joining/consumer/CompletingRebalance/classic"},
	} {
		var resp message.ListGroupsResponse
		p.Get(kafka.KeyListGroups, 5, &message.ListGroupsRequest{StatesFilter: tt.states, TypesFilter: tt.types}, &resp)
		var parts []string
		for _, g := range resp.Groups {
			parts = append(parts, fmt.Sprintf("%s/%s/%s/%s", g.GroupID, g.ProtocolType, g.GroupState, g.GroupType))
		}
		if got := strings.Join(parts, " "); got != tt.want {
			t.Errorf("%v %v: got %q, want %q", tt.states, tt.types, got, tt.want)
		}
	}
}

// A join waits for the other members. A disconnect ends the wait but not the membership.
func TestJoinWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		a := r.Connect(PlainListener).NewMember(0, JoinRequest("g", ""))
		p := r.Connect(PlainListener)
		ctx, cancel := context.WithCancel(context.Background())
		p.Ctx = ctx
		failed := make(chan error)
		go func() {
			_, err := p.Try(kafka.KeyJoinGroup, 0, JoinRequest("g", ""))
			failed <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-failed; err == nil {
			t.Error("join succeeded after a disconnect, want an error")
		}
		d, _ := r.Coordinator.Describe(t.Context(), "g")
		if len(d.Members) != 2 {
			t.Errorf("%+v", d)
		}
		again := make(chan *message.JoinGroupResponse)
		go func() { again <- r.Connect(PlainListener).NewMember(0, JoinRequest("g", d.Members[1].ID)) }()
		synctest.Wait()
		if got := r.Connect(PlainListener).NewMember(0, JoinRequest("g", a.MemberID)); got.GenerationID != 2 || len(got.Members) != 2 {
			t.Errorf("%+v", got)
		}
		if got := <-again; got.GenerationID != 2 || got.Leader != a.MemberID || len(got.Members) != 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestSyncGroupV5RequiresProtocol(t *testing.T) {
	var resp message.SyncGroupResponse
	NewFixture(t).Connect(PlainListener).Get(kafka.KeySyncGroup, 5, &message.SyncGroupRequest{GroupID: "g", MemberID: "nobody"}, &resp)
	if resp.ErrorCode != kafka.InconsistentGroupProtocol {
		t.Error(resp.ErrorCode)
	}
}

// A recreated topic has no offsets, even if the coordinator missed the deletion.
func TestRecreatedTopicHasNoOffsets(t *testing.T) {
	r := NewFixture(t)
	j := &groupClient{Peer: r.Connect(PlainListener), level: 9}
	old := r.Topic("orders", 1)
	commit := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{
		{Name: "orders", Partitions: []message.OffsetCommitPartition{{CommittedOffset: 7}}}}}
	j.do(kafka.KeyOffsetCommit, commit)
	r.Commit(metadata.TopicDeleted{ID: old.ID})
	r.Topic("orders", 1)
	if got := j.fetchOffsets("g", []message.OffsetFetchTopic{{Name: "orders", PartitionIndexes: []int32{0}}}); got != "orders/0:-1 " {
		t.Error(got)
	}
	if got := j.fetchOffsets("g", nil); got != "" {
		t.Error(got)
	}
}

// From v10, offset requests use topic IDs. Unknown and unauthorized IDs are errors.
func TestOffsetsByTopicID(t *testing.T) {
	r := NewFixture(t, WithACLs)
	mine, orders, unknown := r.Topic("mine", 2).ID, r.Topic("orders", 1).ID, kafka.TopicID{9}
	admin, alice := r.ConnectAs("admin"), r.ConnectAs("alice")
	CreateACLs(admin, Rule("User:alice", kafka.OpRead, kafka.ResourceGroup, "g"), Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "mine"))
	commit := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1}
	for _, id := range []kafka.TopicID{mine, orders, unknown, {}} {
		commit.Topics = append(commit.Topics, message.OffsetCommitTopic{TopicID: id, Partitions: []message.OffsetCommitPartition{{CommittedOffset: 7}, {PartitionIndex: 5}}})
	}
	committed := alice.Send(kafka.KeyOffsetCommit, 10, commit).Message.(*message.OffsetCommitResponse)
	var got strings.Builder
	for _, topic := range committed.Topics {
		fmt.Fprintf(&got, "%s:%s,%s ", topic.TopicID, topic.Partitions[0].ErrorCode, topic.Partitions[1].ErrorCode)
	}
	want := fmt.Sprintf("%s:NONE,UNKNOWN_TOPIC_OR_PARTITION %s:TOPIC_AUTHORIZATION_FAILED,TOPIC_AUTHORIZATION_FAILED %s:UNKNOWN_TOPIC_ID,UNKNOWN_TOPIC_ID %s:UNKNOWN_TOPIC_ID,UNKNOWN_TOPIC_ID ",
		mine, orders, unknown, kafka.TopicID{})
	if got.String() != want {
		t.Errorf("commit:\n%s, want\n%s", got.String(), want)
	}
	admin.Send(kafka.KeyOffsetCommit, 10, commit)
	for i, name := range []string{"mine", "orders"} { // names are stored too, because subscriptions use them
		if got, err := r.Coordinator.FetchAllOffsets(t.Context(), "g"); err != nil || len(got) != 2 || got[i].Name != name {
			t.Errorf("got committed offsets %+v", got)
		}
	}
	all := alice.Send(kafka.KeyOffsetFetch, 10, &message.OffsetFetchRequest{Groups: []message.OffsetFetchGroup{{GroupID: "g", MemberEpoch: -1},
		{GroupID: "g", MemberEpoch: -1, Topics: []message.OffsetFetchTopic{{TopicID: mine, PartitionIndexes: []int32{0, 1, 9}}, {TopicID: orders, PartitionIndexes: []int32{0}}, {TopicID: unknown, PartitionIndexes: []int32{0}}}}}})
	got.Reset()
	for _, g := range all.Message.(*message.OffsetFetchResponse).Groups {
		for _, topic := range g.Topics {
			for _, p := range topic.Partitions {
				fmt.Fprintf(&got, "%s/%d:%d %s ", topic.TopicID, p.PartitionIndex, p.CommittedOffset, p.ErrorCode)
			}
		}
		got.WriteByte('\n')
	}
	want = fmt.Sprintf("%[1]s/0:7 NONE \n%[1]s/0:7 NONE %[1]s/1:-1 NONE %[1]s/9:-1 NONE %[2]s/0:-1 TOPIC_AUTHORIZATION_FAILED %[3]s/0:-1 UNKNOWN_TOPIC_ID \n", mine, orders, unknown)
	if got.String() != want {
		t.Errorf("fetch:\n%s, want\n%s", got.String(), want)
	}
}

// Only authorization errors have a message, from v3.
func TestDeleteGroupsErrorMessages(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	admin, alice := r.ConnectAs("admin"), r.ConnectAs("alice")
	for version := range int16(4) {
		admin.Send(kafka.KeyOffsetCommit, 2, &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1, RetentionTimeMs: -1,
			Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: make([]message.OffsetCommitPartition, 1)}}})
		req := &message.DeleteGroupsRequest{GroupsNames: []string{"g", "nope"}}
		denied := alice.Send(kafka.KeyDeleteGroups, version, req).Message.(*message.DeleteGroupsResponse).Results[0]
		if denied.ErrorCode != kafka.GroupAuthorizationFailed || (version >= 3) != strings.Contains(Deref(denied.ErrorMessage), "User:alice") {
			t.Errorf("v%d: %+v", version, denied)
		}
		want := []message.DeleteGroupsResponseResult{{GroupID: "g"}, {GroupID: "nope", ErrorCode: kafka.GroupIDNotFound}}
		if diff := cmp.Diff(want, admin.Send(kafka.KeyDeleteGroups, version, req).Message.(*message.DeleteGroupsResponse).Results); diff != "" {
			t.Errorf("v%d: %s", version, diff)
		}
	}
}

func TestDenialsHideGroupExistence(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	admin, alice := r.ConnectAs("admin"), r.ConnectAs("alice")
	member := admin.NewMember(3, JoinRequest("exists", ""))
	for key, request := range groupRequests(member.MemberID) {
		api, _ := message.Lookup(key)
		for version := api.Min; version <= api.Max; version++ {
			var responses []string
			for _, name := range []string{"exists", "absent"} {
				response, err := alice.Exchange(alice.Frame(key, version, request(name)))
				if err != nil {
					t.Fatal(err)
				}
				text := string(response[4:]) // without the correlation id
				if !strings.Contains(text, "\x00\x1e") && key != kafka.KeyListGroups {
					t.Errorf("%s v%d: no GROUP_AUTHORIZATION_FAILED in %x", key, version, text)
				}
				responses = append(responses, strings.ReplaceAll(text, name, "NAME"))
			}
			if responses[0] != responses[1] {
				t.Errorf("%s v%d: responses differ:\nexisting group %x\nmissing group  %x", key, version, responses[0], responses[1])
			}
		}
	}
}

// groupRequests returns a request constructor for each group API.
func groupRequests(member string) map[kafka.APIKey]func(name string) codec.Message {
	return map[kafka.APIKey]func(name string) codec.Message{
		kafka.KeyFindCoordinator: func(name string) codec.Message {
			return &message.FindCoordinatorRequest{Key: name, CoordinatorKeys: []string{name}}
		},
		kafka.KeyJoinGroup: func(name string) codec.Message { return JoinRequest(name, "") },
		kafka.KeySyncGroup: func(name string) codec.Message {
			return &message.SyncGroupRequest{GroupID: name, GenerationID: 1, MemberID: member, ProtocolType: new("consumer"), ProtocolName: new("range")}
		},
		kafka.KeyHeartbeat: func(name string) codec.Message {
			return &message.HeartbeatRequest{GroupID: name, GenerationID: 1, MemberID: member}
		},
		kafka.KeyLeaveGroup: func(name string) codec.Message {
			return &message.LeaveGroupRequest{GroupID: name, MemberID: member, Members: []message.LeaveGroupMember{{MemberID: member}}}
		},
		kafka.KeyOffsetCommit: func(name string) codec.Message {
			return &message.OffsetCommitRequest{GroupID: name, GenerationIDOrMemberEpoch: -1, Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: make([]message.OffsetCommitPartition, 1)}}}
		},
		kafka.KeyOffsetFetch: func(name string) codec.Message {
			requested := []message.OffsetFetchTopic{{Name: "orders", PartitionIndexes: []int32{0}}}
			return &message.OffsetFetchRequest{GroupID: name, Topics: requested, Groups: []message.OffsetFetchGroup{{GroupID: name}}}
		},
		kafka.KeyDescribeGroups: func(name string) codec.Message {
			return &message.DescribeGroupsRequest{Groups: []string{name}, IncludeAuthorizedOperations: true}
		},
		kafka.KeyListGroups: func(string) codec.Message { return &message.ListGroupsRequest{} },
		kafka.KeyDeleteGroups: func(name string) codec.Message {
			return &message.DeleteGroupsRequest{GroupsNames: []string{name}}
		},
		kafka.KeyOffsetDelete: func(name string) codec.Message {
			return &message.OffsetDeleteRequest{GroupID: name, Topics: []message.OffsetDeleteTopic{{Name: "orders", Partitions: make([]message.OffsetDeletePartition, 1)}}}
		},
	}
}

// Permission on a group does not grant access to the offsets of a topic, or reveal
// whether the topic exists.
func TestGroupTopicDenials(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	r.Topic("mine", 1)
	admin, alice := r.ConnectAs("admin"), &groupClient{r.ConnectAs("alice"), 9}
	CreateACLs(admin, Rule("User:alice", kafka.OpRead, kafka.ResourceGroup, "g"), Rule("User:alice", kafka.OpDelete, kafka.ResourceGroup, "g"),
		Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "mine"))
	commit := func(p *groupClient) *message.OffsetCommitResponse {
		req := &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1}
		for _, name := range []string{"orders", "absent", "mine"} {
			req.Topics = append(req.Topics, message.OffsetCommitTopic{Name: name, Partitions: []message.OffsetCommitPartition{{CommittedOffset: 5}}})
		}
		return p.do(kafka.KeyOffsetCommit, req).(*message.OffsetCommitResponse)
	}
	commit(&groupClient{admin, 9})
	for i, want := range []kafka.Code{kafka.TopicAuthorizationFailed, kafka.TopicAuthorizationFailed, 0} {
		if got := commit(alice).Topics[i].Partitions[0].ErrorCode; got != want {
			t.Errorf("commit %d: %s", i, got)
		}
	}
	if got := alice.fetchOffsets("g", nil); got != "mine/0:5 " {
		t.Error(got)
	}
	requested := []message.OffsetFetchTopic{{Name: "orders", PartitionIndexes: []int32{0}}, {Name: "absent", PartitionIndexes: []int32{0}}}
	resp := alice.do(kafka.KeyOffsetFetch, &message.OffsetFetchRequest{Groups: []message.OffsetFetchGroup{{GroupID: "g", Topics: requested}}}).(*message.OffsetFetchResponse)
	for _, topic := range resp.Groups[0].Topics {
		if p := topic.Partitions[0]; p.ErrorCode != kafka.TopicAuthorizationFailed || p.CommittedOffset != -1 {
			t.Errorf("%+v", topic)
		}
	}
	drop := &message.OffsetDeleteRequest{GroupID: "g", Topics: []message.OffsetDeleteTopic{
		{Name: "orders", Partitions: make([]message.OffsetDeletePartition, 1)}, {Name: "absent", Partitions: make([]message.OffsetDeletePartition, 1)},
		{Name: "mine", Partitions: []message.OffsetDeletePartition{{PartitionIndex: 0}, {PartitionIndex: 4}}}}}
	dropped := alice.do(kafka.KeyOffsetDelete, drop).(*message.OffsetDeleteResponse)
	want := []message.OffsetDeleteResponseTopic{
		{Name: "orders", Partitions: []message.OffsetDeleteResponsePartition{{ErrorCode: kafka.TopicAuthorizationFailed}}},
		{Name: "absent", Partitions: []message.OffsetDeleteResponsePartition{{ErrorCode: kafka.TopicAuthorizationFailed}}},
		{Name: "mine", Partitions: []message.OffsetDeleteResponsePartition{{}, {PartitionIndex: 4, ErrorCode: kafka.UnknownTopicOrPartition}}}}
	if diff := cmp.Diff(want, dropped.Topics); diff != "" {
		t.Error(diff)
	}
	if got := (&groupClient{admin, 9}).fetchOffsets("g", nil); got != "orders/0:5 " {
		t.Error(got)
	}
	if list := alice.do(kafka.KeyListGroups, new(message.ListGroupsRequest)).(*message.ListGroupsResponse); len(list.Groups) != 1 {
		t.Errorf("%+v", list)
	}
}

// Up to v4, the client can set the retention time of its offsets.
func TestCommitRetention(t *testing.T) {
	r := NewFixture(t)
	r.Topic("orders", 1)
	p := r.Connect(PlainListener)
	before := time.Now().UnixMilli()
	p.Send(kafka.KeyOffsetCommit, 4, &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: -1, RetentionTimeMs: 60000,
		Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: make([]message.OffsetCommitPartition, 1)}}})
	topics, err := r.Coordinator.FetchAllOffsets(t.Context(), "g")
	if err != nil {
		t.Fatal(err)
	}
	kept := topics[0].Partitions[0]
	if kept.Expires < before+60000 || kept.Expires > time.Now().UnixMilli()+60000 {
		t.Errorf("%+v", kept)
	}
}

// begin starts a request that blocks, checks that its frame is released, and overwrites
// the frame. finish waits for the response. It must run under synctest.
func begin(p *Peer, key kafka.APIKey, version int16, req codec.Message) (finish func(resp codec.Message)) {
	p.T.Helper()
	frame := p.Frame(key, version, req)
	r, served := &server.Request{Frame: frame, Received: time.Now()}, make(chan error, 1)
	var wire bytes.Buffer
	go func() {
		response, err := p.Session.Serve(p.Ctx, r)
		if err == nil {
			_, err = response.Payload.WriteTo(&wire)
			response.Payload.Release()
		}
		served <- err
	}()
	synctest.Wait()
	if len(served) > 0 {
		p.T.Fatalf("%s does not wait", key)
	}
	if r.Frame != nil {
		p.T.Errorf("%s holds its frame while it waits", key)
	}
	copy(frame, bytes.Repeat([]byte{0xee}, len(frame)))
	return func(resp codec.Message) {
		if err := <-served; err != nil {
			p.T.Fatal(err)
		}
		p.Read(wire.Bytes()[4:], key, version, resp)
	}
}

func TestWaitingMembersReleaseFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		first, second := r.Connect(PlainListener), r.Connect(PlainListener)
		leader := first.NewMember(9, JoinRequest("g", "")).MemberID
		requested := second.Send(kafka.KeyJoinGroup, 9, JoinRequest("g", "")).Message.(*message.JoinGroupResponse)
		joining := begin(second, kafka.KeyJoinGroup, 9, JoinRequest("g", requested.MemberID))
		led := first.NewMember(9, JoinRequest("g", leader))
		var joined message.JoinGroupResponse
		if joining(&joined); joined.ErrorCode != kafka.NoError || joined.GenerationID != led.GenerationID {
			t.Fatalf("%+v", joined)
		}
		if len(led.Members) != 2 {
			t.Fatalf("%+v", led)
		}
		for _, m := range led.Members {
			if want := JoinRequest("g", "").Protocols[0].Metadata; !bytes.Equal(m.Metadata, want) {
				t.Errorf("member %s has metadata %x, want %x", m.MemberID, m.Metadata, want)
			}
		}
		sync := &message.SyncGroupRequest{GroupID: "g", GenerationID: led.GenerationID, MemberID: joined.MemberID,
			ProtocolType: new("consumer"), ProtocolName: new("range")}
		syncing := begin(second, kafka.KeySyncGroup, 5, sync)
		sync.MemberID = leader
		sync.Assignments = []message.SyncGroupAssignment{{MemberID: joined.MemberID, Assignment: []byte("partition 7")}}
		first.Send(kafka.KeySyncGroup, 5, sync)
		var synced message.SyncGroupResponse
		if syncing(&synced); synced.ErrorCode != kafka.NoError || string(synced.Assignment) != "partition 7" {
			t.Errorf("%+v", synced)
		}
	})
}
