package group

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
)

func TestSessionExpiryCompletesRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		a := c.Join(time.Now(), "g", classicJoin(""))
		id := a.await().MemberID
		b := c.Join(time.Now(), "g", classicJoin(""))
		synctest.Wait()
		select {
		case <-b.Done():
			t.Fatalf("the join completed before the first member rejoined: %+v", b.await())
		default:
		}
		time.Sleep(9 * time.Second)
		if err := c.Heartbeat(time.Now(), "g", &classic.HeartbeatRequest{MemberID: id, Generation: 1}); kafka.CodeOf(err) != kafka.RebalanceInProgress {
			t.Errorf("heartbeat: got %v, want REBALANCE_IN_PROGRESS", err)
		}
		time.Sleep(10*time.Second - time.Nanosecond)
		synctest.Wait()
		if d := describe(t, c, "g"); d.State != classic.PreparingRebalance {
			t.Errorf("%s", d.State)
		}
		time.Sleep(time.Nanosecond)
		if got := b.await(); got.Err != nil || got.Generation != 2 || len(got.Members) != 1 {
			t.Errorf("%+v", got)
		}
	})
}

func TestFailedJoinsLeaveNoGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		bad := classicJoin("")
		bad.SessionTimeout = 0
		for name, r := range map[string]*classic.JoinRequest{"": classicJoin(""), "bad": bad, "unknown": classicJoin("x")} {
			f := c.Join(time.Now(), name, r)
			if f.await().Err == nil {
				t.Errorf("group %q: the join succeeded, want an error", name)
			}
		}
		pending := classicJoin("")
		pending.RequireMemberID = true
		<-c.Join(time.Now(), "pending", pending).Done()
		if got := list(t, c); len(got) != 1 || got[0].Name != "pending" {
			t.Errorf("%+v", got)
		}
		time.Sleep(11 * time.Second)
		synctest.Wait()
		if got := list(t, c); len(got) != 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestRunExpiresOffsetsAndGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *Options) { o.Retention = time.Hour })
		topics := offset(1, 0, 5)
		topics[0].Partitions[0].At = time.Now().UnixMilli()
		if err := c.Commit(t.Context(), time.Now(), "g", &CommitRequest{Generation: -1, Topics: topics}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(59 * time.Minute)
		if got := fetchOffset(t, c, "g", 1, 0); got != 5 {
			t.Errorf("after 59 min: got offset %d, want 5", got)
		}
		time.Sleep(12 * time.Minute)
		synctest.Wait()
		if got := fetchOffset(t, c, "g", 1, 0); got != -1 || len(list(t, c)) != 0 {
			t.Errorf("after 71 min: got offset %d and groups %v, want none", got, list(t, c))
		}
	})
}

func TestClusterRetentionReplacesTheBrokersOwn(t *testing.T) {
	retention := 3 * time.Hour
	c := open(t, func(o *Options) {
		o.Retention = time.Hour
		o.ClusterRetention = func() time.Duration { return retention }
	})
	mustCommit(t, c, "g", offset(1, 0, 1))
	later := time.Now().Add(2 * time.Hour)
	c.shard.Load().expireOffsets(later)
	wantOffsets(t, c, "b:0:1")
	retention = time.Hour
	c.shard.Load().expireOffsets(later)
	wantOffsets(t, c)
}

func TestDropTopics(t *testing.T) {
	c := open(t, nil)
	for topic := range byte(3) {
		if err := c.Commit(t.Context(), time.Now(), "g", &CommitRequest{Generation: -1, Topics: offset(topic, 0, 5)}); err != nil {
			t.Fatal(err)
		}
	}
	c.DropTopics(time.Now(), kafka.TopicID{1})
	if got := []int64{fetchOffset(t, c, "g", 0, 0), fetchOffset(t, c, "g", 1, 0), fetchOffset(t, c, "g", 2, 0)}; fmt.Sprint(got) != "[5 -1 5]" {
		t.Error(got)
	}
}

// Only a group without members can be deleted.
func TestDelete(t *testing.T) {
	c := open(t, nil)
	codes := func(name string) kafka.Code { return kafka.CodeOf(c.Delete(t.Context(), time.Now(), name)) }
	if got := codes("g"); got != kafka.GroupIDNotFound {
		t.Error(got)
	}
	f := c.Join(time.Now(), "g", classicJoin(""))
	if err := c.Commit(t.Context(), time.Now(), "g", &CommitRequest{MemberID: f.await().MemberID, Generation: 1, Topics: offset(1, 0, 5)}); kafka.CodeOf(err) != kafka.RebalanceInProgress {
		t.Error(err)
	}
	if got := codes("g"); got != kafka.NonEmptyGroup {
		t.Error(got)
	}
	if left, err := c.Leave(t.Context(), time.Now(), "g", []classic.LeavingMember{{MemberID: f.await().MemberID}}); err != nil || left[0] != nil {
		t.Error(left, err)
	}
	if got := codes("g"); got != kafka.NoError || len(list(t, c)) != 0 {
		t.Error(got, list(t, c))
	}
	if describe(t, c, "g").State != classic.Dead {
		t.Error("the deleted group still exists")
	}
}

// Members join, commit and leave while their groups are deleted.
func TestConcurrentRequests(t *testing.T) {
	c := open(t, nil)
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			name := fmt.Sprint("g", i%3)
			for n := range 50 {
				f := c.Join(time.Now(), name, classicJoin(""))
				if n%2 == 0 {
					list(t, c)
				}
				select {
				case <-f.Done():
					v := f.await()
					c.Sync(time.Now(), name, &classic.SyncRequest{MemberID: v.MemberID, Generation: v.Generation})
					_ = c.Commit(context.Background(), time.Now(), name, &CommitRequest{MemberID: v.MemberID, Generation: v.Generation, Topics: offset(1, int32(i), int64(n))})
				default:
				}
				d := describe(t, c, name)
				for _, m := range d.Members {
					if _, err := c.Leave(t.Context(), time.Now(), name, []classic.LeavingMember{{MemberID: m.ID}}); err != nil {
						t.Error(err)
					}
				}
				_ = c.Delete(context.Background(), time.Now(), name)
			}
		})
	}
	all.Wait()
}

// The limit applies even if the client asks for a longer session.
func TestPendingMemberExpiresAfterAMinute(t *testing.T) {
	c := open(t, nil)
	now := time.Now()
	r := classicJoin("")
	r.RequireMemberID, r.SessionTimeout = true, 30*time.Minute
	if got := kafka.CodeOf(c.Join(now, "g", r).await().Err); got != kafka.MemberIDRequired {
		t.Fatal(got)
	}
	c.shard.Load().fireTimers(now.Add(time.Minute - time.Second))
	if usage(c)[memberAccount] == 0 || c.Count("") != 1 {
		t.Error("the pending member expired early")
	}
	c.shard.Load().fireTimers(now.Add(time.Minute))
	if used := usage(c)[memberAccount]; used != 0 || c.Count("") != 0 {
		t.Errorf("got %d bytes in %d groups, want none", used, c.Count(""))
	}
}
