package fetchsession

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
)

// smallSession is the size of a session with one partition and no names.
const smallSession = sessionBytes + limit.FetchSessionPartitionBytes

func TestEpochWraps(t *testing.T) {
	if got := nextEpoch(1<<31 - 1); got != 1 {
		t.Errorf("got %d, want 1", got)
	}
}

func TestFullCacheEvictsOnlyIdleSessions(t *testing.T) {
	const maxSessions = 1200
	c, now := NewCache(nil, maxSessions*smallSession), time.Unix(1000, 0)
	one := []Position{{Topic: "t"}}
	for i := range maxSessions {
		if c.Create(tenant.Owner{}, "", one, false, now) == 0 {
			t.Fatalf("session %d was not created", i)
		}
	}
	if c.Create(tenant.Owner{}, "", one, false, now.Add(evictionAge-1)) != 0 {
		t.Error("an active session was evicted")
	}
	if c.Create(tenant.Owner{}, "", one, false, now.Add(evictionAge)) == 0 {
		t.Error("no idle session was evicted")
	}
	if sessions, partitions := c.Size(); sessions != maxSessions || partitions != maxSessions {
		t.Errorf("got %d sessions and %d partitions, want %d of each", sessions, partitions, maxSessions)
	}
}

func TestMemoryBudgetLimitsPartitions(t *testing.T) {
	c, now := NewCache(nil, sessionBytes+2*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
	two := []Position{{Topic: "a"}, {Topic: "b"}}
	id := c.Create(tenant.Owner{}, "", two, false, now)
	if id == 0 {
		t.Fatal("a session within the budget was not created")
	}
	if c.Create(tenant.Owner{}, "", two[:1], false, now) != 0 {
		t.Error("a session beyond the budget was created")
	}
	grow := &message.FetchRequest{SessionID: id, SessionEpoch: 1, Topics: []message.FetchTopic{{Topic: "c", Partitions: make([]message.FetchPartition, 1)}}}
	if _, _, err := c.Begin("", grow, nil, false, View{}, now); kafka.CodeOf(err) != kafka.FetchSessionIDNotFound {
		t.Errorf("growing beyond the budget: got %v, want FETCH_SESSION_ID_NOT_FOUND", err)
	}
	if sessions, partitions := c.Size(); sessions != 0 || partitions != 0 {
		t.Errorf("got %d sessions and %d partitions, want none", sessions, partitions)
	}
}

func TestIdleSessionsAreEvictedForMemory(t *testing.T) {
	c, now := NewCache(nil, 2*smallSession), time.Unix(1000, 0)
	two := []Position{{Topic: "a"}, {Topic: "b"}}
	c.Create(tenant.Owner{}, "", two[:1], false, now)
	c.Create(tenant.Owner{}, "", two[1:], false, now)
	if c.Create(tenant.Owner{}, "", two, false, now.Add(evictionAge)) == 0 {
		t.Error("no idle session was evicted")
	}
}

func TestOneTenantLeavesSessionsForAnother(t *testing.T) {
	alice, bob := tenant.Owner{User: "alice"}, tenant.Owner{User: "bob", ClientID: "id"}
	one := []Position{{Topic: "t"}}
	for name, tt := range map[string]struct{ sessions, ofAlice, ofBob int }{
		"large": {1000, 899, 90}, // 90% of what the other has left
		"small": {100, 89, 9},
	} {
		t.Run(name, func(t *testing.T) {
			c, now := NewCache(nil, int64(tt.sessions*(smallSession+len("alice")))), time.Unix(1000, 0)
			fill := func(owner tenant.Owner) (n int) {
				for c.Create(owner, "", one, false, now) != 0 {
					n++
				}
				return n
			}
			first := c.Create(bob, "", one, false, now)
			if got := fill(alice); got != tt.ofAlice {
				t.Errorf("alice got %d sessions, want %d", got, tt.ofAlice)
			}
			if got := 1 + fill(bob); got != tt.ofBob {
				t.Errorf("bob got %d sessions, want %d", got, tt.ofBob)
			}
			if _, _, err := c.Begin(bob.User, &message.FetchRequest{SessionID: first, SessionEpoch: 1}, nil, false, View{}, now); err != nil {
				t.Errorf("bob's first session: %v", err)
			}
		})
	}
}

func TestRejectedSessionHoldsNothing(t *testing.T) {
	c, now := NewCache(nil, sessionBytes+int64(len("bob"))+2*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
	three := []Position{{Topic: "a"}, {Topic: "b"}, {Topic: "c"}}
	if c.Create(tenant.Owner{User: "alice"}, "", three, false, now) != 0 {
		t.Fatal("alice got a session above the budget")
	}
	if c.Create(tenant.Owner{User: "bob"}, "", three[:2], false, now) == 0 {
		t.Error("bob, who is alone, does not get the whole budget")
	}
}

func TestFetchWithoutSessionIsNoRejection(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	c := NewCache(tenant.New(zap.New(core)), 1)
	if id := c.Create(tenant.Owner{User: "alice"}, "", make([]Position, 1), false, time.Now()); id != 0 || logs.Len() > 0 {
		t.Errorf("got session %d and the log %v, want neither", id, logs.All())
	}
}

func TestAbandonedSessionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCache(nil, 1<<20)
		go c.Run(t.Context())
		ids := map[string]int32{}
		for _, user := range []string{"active", "paused", "gone"} {
			ids[user] = c.Create(tenant.Owner{User: user}, "", make([]Position, 1), false, time.Now())
		}
		c.tenants.Open(tenant.Owner{User: "paused"}).Add(tenant.Connections, 1)
		for minute := int32(1); minute < 20; minute++ {
			time.Sleep(time.Minute)
			synctest.Wait()
			req := &message.FetchRequest{SessionID: ids["active"], SessionEpoch: minute}
			if _, _, err := c.Begin("active", req, nil, false, View{}, time.Now()); err != nil {
				t.Fatal(err)
			}
			for user, want := range map[string]bool{"paused": minute < 15, "gone": minute < 2} {
				if got := c.find(user, ids[user]) != nil; got != want {
					t.Fatalf("%s has its session after %d minutes: got %v, want %v", user, minute, got, want)
				}
			}
		}
		if got := c.tenants.Total(tenant.FetchSessions); got != 1 {
			t.Errorf("the tenants hold %d sessions, want 1", got)
		}
	})
}
