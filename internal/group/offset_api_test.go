package group

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
)

// stableMember makes r the only member of group g and returns its member ID.
func stableMember(t *testing.T, c *Coordinator, r *classic.JoinRequest) string {
	t.Helper()
	joined := c.Join(time.Now(), "g", r).await()
	wantCode(t, "Sync", c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: joined.MemberID, Generation: joined.Generation}).await().Err, kafka.NoError)
	return joined.MemberID
}

func leave(t *testing.T, c *Coordinator, id string) {
	t.Helper()
	results, err := c.Leave(t.Context(), time.Now(), "g", []classic.LeavingMember{{MemberID: id}})
	wantCode(t, "Leave", errors.Join(append(results, err)...), kafka.NoError)
}

// wantOffsets compares the offsets of group g, each written topic:partition:offset.
func wantOffsets(t *testing.T, c *Coordinator, want ...string) {
	t.Helper()
	var got []string
	for _, topic := range allOffsets(t, c, "g") {
		for _, p := range topic.Partitions {
			got = append(got, fmt.Sprintf("%s:%d:%d", topic.Name, p.Partition, p.Offset))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got offsets %v, want %v", got, want)
	}
}

func TestCommitChecksMembership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		var partition int32
		commit := func(what string, r CommitRequest, want kafka.Code) {
			t.Helper()
			partition++
			r.Topics = offset(1, partition, 5)
			wantCode(t, what, c.Commit(t.Context(), time.Now(), "g", &r), want)
			if stored := fetchOffset(t, c, "g", 1, partition) == 5; stored != (want == kafka.NoError) {
				t.Errorf("%s: got stored=%v after %v", what, stored, want)
			}
		}
		commit("missing group", CommitRequest{MemberID: "x", SupportsNotFound: true}, kafka.GroupIDNotFound)
		commit("missing group, old client", CommitRequest{MemberID: "x"}, kafka.IllegalGeneration)
		commit("non-member, empty group", CommitRequest{Generation: -1}, kafka.NoError)
		commit("unknown member", CommitRequest{MemberID: "x", Generation: 3}, kafka.UnknownMemberID)
		id := newMember(c, "g")
		commit("non-member, rebalancing group", CommitRequest{Generation: -1}, kafka.UnknownMemberID)
		c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: id, Generation: 1})
		commit("non-member, stable group", CommitRequest{Generation: -1}, kafka.UnknownMemberID)
		commit("member", CommitRequest{MemberID: id, Generation: 1}, kafka.NoError)
		commit("old generation", CommitRequest{MemberID: id}, kafka.IllegalGeneration)
		commit("unknown instance", CommitRequest{MemberID: id, InstanceID: "i", Generation: 1}, kafka.UnknownMemberID)
	})
}

func TestDeleteOffsetsKeepsSubscribedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		remove := func(topic byte) error {
			results, err := c.DeleteOffsets(t.Context(), time.Now(), "g", offset(topic, 0, 0))
			return errors.Join(append(results, err)...)
		}
		mustCommit(t, c, "g", slices.Concat(offset(1, 0, 5), offset(1, 1, 6), offset(2, 0, 7)))
		id := stableMember(t, c, classicJoin(""))
		wantCode(t, "subscribed topic", remove(1), kafka.GroupSubscribedToTopic)
		wantCode(t, "other topic", remove(2), kafka.NoError)
		wantCode(t, "topic without offsets", remove(3), kafka.NoError)
		wantOffsets(t, c, "b:0:5", "b:1:6")

		leave(t, c, id)
		wantCode(t, "empty group", remove(1), kafka.NoError)
		wantOffsets(t, c, "b:1:6")

		worker := classicJoin("")
		worker.ProtocolType = "connect"
		stableMember(t, c, worker)
		wantCode(t, "group of non-consumers", remove(2), kafka.NonEmptyGroup)
	})
}

func TestOffsetRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *Options) { o.Retention, o.Classic.MaxSession = time.Hour, 24*time.Hour })
		after := func(d time.Duration, want ...string) {
			t.Helper()
			time.Sleep(d)
			c.shard.Load().expireOffsets(time.Now())
			wantOffsets(t, c, want...)
			if got, want := c.Count(""), min(len(want), 1); got != want {
				t.Errorf("got %d groups, want %d", got, want)
			}
		}

		// In a group that never had members, retention starts at each commit.
		mustCommit(t, c, "g", offset(1, 0, 1))
		after(30*time.Minute, "b:0:1")
		mustCommit(t, c, "g", offset(1, 1, 1))
		after(31*time.Minute, "b:1:1")
		after(30 * time.Minute)

		// With members, only unsubscribed topics expire.
		mustCommit(t, c, "g", slices.Concat(offset(1, 0, 1), offset(2, 0, 1)))
		r := classicJoin("")
		r.SessionTimeout = 24 * time.Hour
		id := stableMember(t, c, r)
		after(87*time.Minute, "b:0:1")

		// Retention restarts when the last member leaves, and at a later commit.
		leave(t, c, id)
		after(59*time.Minute, "b:0:1")
		mustCommit(t, c, "g", offset(1, 2, 1))
		after(2*time.Minute, "b:2:1")
		after(59 * time.Minute)

		// Old clients can set their own expiry time.
		topics := offset(1, 0, 1)
		topics[0].Partitions[0].Expires = time.Now().Add(time.Minute).UnixMilli()
		mustCommit(t, c, "g", topics)
		after(59*time.Second, "b:0:1")
		after(time.Second)
	})
}
