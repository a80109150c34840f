package group

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
)

var alice = tenant.Owner{User: "alice"}

// newLimitedBed allows alice so many groups.
func newLimitedBed(t *testing.T, groups int64) *testBed {
	b := newTestBed(t)
	b.options.Tenants.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "a", Limits: tenant.Amounts{tenant.Groups: groups}}},
		Match: func(_ string, owner tenant.Owner) (int, bool) {
			return map[string]int{"alice": 0, "bob": -1}[owner.User], false
		},
	})
	return b
}

func (b *testBed) commitAs(client tenant.Owner, name string) error {
	return b.Commit(b.t.Context(), time.Now(), name, &CommitRequest{Generation: -1, Topics: offset(1, 0, 7), Client: client})
}

// visitClassic joins a group and leaves it again.
func (b *testBed) visitClassic(name string) error {
	r := classicJoin("")
	r.Client = alice
	joined := b.Join(time.Now(), name, r).await()
	if joined.Err != nil {
		return joined.Err
	}
	_, err := b.Leave(b.t.Context(), time.Now(), name, []classic.LeavingMember{{MemberID: joined.MemberID}})
	return err
}

func (b *testBed) visitConsumer(name string) (err error) {
	for _, e := range []int32{epoch.JoinEpoch, -1} {
		h := &consumer.Heartbeat{Names: []string{"b"}}
		h.Heartbeat = epoch.Heartbeat{MemberID: "m", Epoch: e, RebalanceMs: 1000, Owned: epoch.Set{}, Client: alice}
		if _, err = b.ConsumerHeartbeat(b.t.Context(), time.Now(), name, h, func(string) bool { return true }); err != nil {
			break
		}
	}
	return err
}

func (b *testBed) visitShare(name string) (err error) {
	for _, e := range []int32{epoch.JoinEpoch, -1} {
		h := &share.Heartbeat{MemberID: "m", Epoch: e, Topics: []string{"missing"}, Client: alice}
		if _, err = b.ShareHeartbeat(b.t.Context(), time.Now(), name, h); err != nil {
			break
		}
	}
	return err
}

func TestIdleGroupsDoNotUseUpMaxGroups(t *testing.T) {
	for kind, visit := range map[string]func(*testBed, string) error{
		"classic": (*testBed).visitClassic, "consumer": (*testBed).visitConsumer, "share": (*testBed).visitShare,
	} {
		t.Run(kind, func(t *testing.T) {
			b := newLimitedBed(t, 1)
			for i := range 4 {
				b.must(visit(b, fmt.Sprint("g", i)))
				if i == 1 {
					b.restart()
				}
			}
			b.must(b.commitAs(alice, "kept"))
			wantCode(t, "a new group", visit(b, "new"), kafka.GroupMaxSizeReached)
			wantCode(t, "an idle group", visit(b, "g0"), kafka.GroupMaxSizeReached)
			if got := len(list(t, b.Coordinator)); got != 5 {
				t.Errorf("got %d groups, want 5", got)
			}
			b.deleteTopic("b")
			b.DropTopics(time.Now(), kafka.TopicID{1})
			wantCode(t, "after the offsets have gone", visit(b, "g0"), kafka.NoError)
		})
	}
}

func TestIdleGroupNeedsRoomOnlyToBeUsed(t *testing.T) {
	b := newLimitedBed(t, 1)
	b.must(b.visitConsumer("idle"))
	b.must(b.visitShare("queue"))
	b.must(b.commitAs(alice, "kept"))

	_, err := b.DescribeConsumer(t.Context(), time.Now(), "idle")
	wantCode(t, "describe", err, kafka.NoError)
	wantCode(t, "a former member", b.Join(time.Now(), "idle", classicJoin("gone")).await().Err, kafka.UnknownMemberID)
	wantCode(t, "commit", b.commitAs(alice, "idle"), kafka.InvalidCommitOffsetSize)
	_, _, err = b.BeginShare(time.Now(), "queue", &share.Request{MemberID: "m"})
	wantCode(t, "share session", err, kafka.ShareSessionLimitReached)

	wantCode(t, "another tenant's commit", b.commitAs(tenant.Owner{User: "bob"}, "idle"), kafka.NoError)
	b.restart()
	if _, most := b.options.Tenants.Largest(tenant.Groups); most != 1 {
		t.Errorf("a tenant holds %d groups, want one each", most)
	}
}

func TestIdleGroupsAreBoundedWithoutARejection(t *testing.T) {
	b := newLimitedBed(t, 2)
	SetBudgets(b.options.Tenants, limit.Budgets{GroupMembers: 20_000, GroupOffsets: 20_000})
	b.must(b.commitAs(alice, "kept"))
	const fit = maxIdleBytes / (groupOverhead + 4)
	for i := range fit + 100 {
		b.must(b.visitClassic(fmt.Sprintf("%04d", i)))
	}
	for range 2 {
		if got := len(list(t, b.Coordinator)); got != fit+1 {
			t.Errorf("got %d groups, want %d idle ones and the one with an offset", got, fit)
		}
		b.restart()
	}
	b.shard.Load().expireOffsets(time.Now())
	if got := b.options.idleBytes.Load(); got != 0 || fetchOffset(t, b.Coordinator, "kept", 1, 0) != 7 {
		t.Errorf("got %d idle bytes after the check, want none, and the offset", got)
	}
}

// Java's consumer rejoins after UNKNOWN_MEMBER_ID, but fails for good after GROUP_ID_NOT_FOUND.
func TestExpiredMemberCanRejoinAGroupThatWasDeletedForRoom(t *testing.T) {
	b := newTestBed(t)
	heartbeat := func(memberEpoch int32) error {
		h := &consumer.Heartbeat{Names: []string{"b"}}
		h.Heartbeat = epoch.Heartbeat{MemberID: "m", Epoch: memberEpoch, RebalanceMs: 1000, Owned: epoch.Set{}}
		_, err := b.ConsumerHeartbeat(t.Context(), time.Now(), "g", h, func(string) bool { return true })
		return err
	}
	wantCode(t, "a group that never existed", heartbeat(1), kafka.GroupIDNotFound)
	b.must(heartbeat(epoch.JoinEpoch))
	b.options.idleBytes.Add(maxIdleBytes) // the short jobs of other tenants

	s, later := b.shard.Load(), time.Now().Add(time.Hour)
	g := s.find("g")
	s.apply(later, g, func() { g.members.Expire(later) })
	if s.find("g") != nil {
		t.Fatal("got the group, want it deleted with its last member")
	}
	wantCode(t, "the expired member", heartbeat(1), kafka.UnknownMemberID)
	b.must(heartbeat(epoch.JoinEpoch))
}
