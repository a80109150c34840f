package producer

import (
	"sync"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/tenant"
)

// Bob has the largest partition, but alice has the most producers.
func TestEvictionComparesTenants(t *testing.T) {
	ledger, limiter := tenant.New(zap.NewNop()), NewLimiter(1000*EntryBytes)
	open := func(h *tenant.Holding) *State {
		s := NewState(limiter, new(sync.Mutex))
		s.SetHolding(h)
		return s
	}
	var id int64
	write := func(s *State) {
		id++
		s.Apply(record.NewBuilder(record.None).Producer(id, 0, 0).Add(0, nil, nil).Batch(), 0)
	}
	alice, bob := ledger.OpenTopic("a", tenant.Owner{User: "alice"}), ledger.OpenTopic("b", tenant.Owner{User: "bob"})
	var flooded []*State
	for range 512 {
		flooded = append(flooded, open(alice))
	}
	bobs := open(bob)
	for i := range 15_000 {
		write(flooded[i%len(flooded)])
		if i%100 == 0 {
			write(bobs)
		}
	}
	if a, b := alice.Held(tenant.Producers), bob.Held(tenant.Producers); a != 850 || b != 150 || len(bobs.List()) != 150 {
		t.Errorf("got %d producers of alice and %d of bob, want 850 and all 150", a, b)
	}
}

// While the largest tenant's partition is locked, the others may exceed the capacity by a quarter.
func TestSmallTenantKeepsItsProducersWhileTheLargestIsLocked(t *testing.T) {
	ledger, limiter := tenant.New(zap.NewNop()), NewLimiter(80*EntryBytes)
	fill := func(user string, producers int64) *State {
		s := NewState(limiter, new(sync.Mutex))
		s.SetHolding(ledger.OpenTopic(user, tenant.Owner{User: user}))
		s.mu.Lock()
		for id := range producers {
			s.Apply(record.NewBuilder(record.None).Producer(id, 0, 0).Add(0, nil, nil).Batch(), 0)
		}
		return s
	}
	fill("alice", 80)
	if got := len(fill("bob", 20).List()); got != 20 {
		t.Errorf("bob has %d producers, want all 20", got)
	}
}
