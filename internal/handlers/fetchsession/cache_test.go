package fetchsession

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
)

func TestEpochWraps(t *testing.T) {
	if got := nextEpoch(1<<31 - 1); got != 1 {
		t.Errorf("got %d, want 1", got)
	}
}

func TestFullCacheEvictsOnlyIdleSessions(t *testing.T) {
	c, now := NewCache(nil, 1<<20), time.Unix(1000, 0)
	one := []Position{{Key: Key{Topic: "t"}}}
	for i := range maxSessions {
		if c.Create(tenant.Owner{}, one, false, now) == 0 {
			t.Fatalf("session %d was not created", i)
		}
	}
	if c.Create(tenant.Owner{}, one, false, now.Add(evictionAge-1)) != 0 {
		t.Error("an active session was evicted")
	}
	if c.Create(tenant.Owner{}, one, false, now.Add(evictionAge)) == 0 {
		t.Error("no idle session was evicted")
	}
	if sessions, partitions := c.Size(); sessions != maxSessions || partitions != maxSessions {
		t.Errorf("got %d sessions and %d partitions, want %d of each", sessions, partitions, maxSessions)
	}
}

func TestMemoryBudgetLimitsPartitions(t *testing.T) {
	c, now := NewCache(nil, 2*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
	two := []Position{{Key: Key{Topic: "a"}}, {Key: Key{Topic: "b"}}}
	id := c.Create(tenant.Owner{}, two, false, now)
	if id == 0 {
		t.Fatal("a session within the budget was not created")
	}
	if c.Create(tenant.Owner{}, two[:1], false, now) != 0 {
		t.Error("a session beyond the budget was created")
	}
	grow := &message.FetchRequest{SessionID: id, SessionEpoch: 1, Topics: []message.FetchTopic{{Topic: "c", Partitions: make([]message.FetchPartition, 1)}}}
	if _, _, err := c.Begin("", grow, false, View{}, now); kafka.CodeOf(err) != kafka.FetchSessionIDNotFound {
		t.Errorf("growing beyond the budget: got %v, want FETCH_SESSION_ID_NOT_FOUND", err)
	}
	if sessions, partitions := c.Size(); sessions != 0 || partitions != 0 {
		t.Errorf("got %d sessions and %d partitions, want none", sessions, partitions)
	}
}

func TestIdleSessionsAreEvictedForMemory(t *testing.T) {
	c, now := NewCache(nil, 2*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
	two := []Position{{Key: Key{Topic: "a"}}, {Key: Key{Topic: "b"}}}
	c.Create(tenant.Owner{}, two[:1], false, now)
	c.Create(tenant.Owner{}, two[1:], false, now)
	if c.Create(tenant.Owner{}, two, false, now.Add(evictionAge)) == 0 {
		t.Error("no idle session was evicted")
	}
}

func TestOneTenantLeavesSessionsForAnother(t *testing.T) {
	alice, bob := tenant.Owner{User: "alice"}, tenant.Owner{User: "bob"}
	one := []Position{{Key: Key{Topic: "t"}}}
	for name, tt := range map[string]struct{ partitions, ofAlice, ofBob int }{
		"count":  {10_000, 899, 90}, // 90% of what the other has left
		"memory": {100, 89, 9},
	} {
		t.Run(name, func(t *testing.T) {
			c, now := NewCache(nil, int64(tt.partitions)*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
			fill := func(owner tenant.Owner) (n int) {
				for c.Create(owner, one, false, now) != 0 {
					n++
				}
				return n
			}
			first := c.Create(bob, one, false, now)
			if got := fill(alice); got != tt.ofAlice {
				t.Errorf("alice got %d sessions, want %d", got, tt.ofAlice)
			}
			if got := 1 + fill(bob); got != tt.ofBob {
				t.Errorf("bob got %d sessions, want %d", got, tt.ofBob)
			}
			if _, _, err := c.Begin(bob.User, &message.FetchRequest{SessionID: first, SessionEpoch: 1}, false, View{}, now); err != nil {
				t.Errorf("bob's first session: %v", err)
			}
		})
	}
}

func TestRejectedSessionHoldsNothing(t *testing.T) {
	c, now := NewCache(nil, 2*limit.FetchSessionPartitionBytes), time.Unix(1000, 0)
	three := []Position{{Key: Key{Topic: "a"}}, {Key: Key{Topic: "b"}}, {Key: Key{Topic: "c"}}}
	if c.Create(tenant.Owner{User: "alice"}, three, false, now) != 0 {
		t.Fatal("alice got a session above the budget")
	}
	if c.Create(tenant.Owner{User: "bob"}, three[:2], false, now) == 0 {
		t.Error("bob, who is alone, does not get the whole budget")
	}
}
