package compact

import (
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

func TestCleanerPrefersTheTenantWithLessCleaningTime(t *testing.T) {
	alice, bob := tenant.Name{User: "alice"}, tenant.Name{User: "bob"}
	newRound := func(queue ...*task) *round {
		c := &Cleaner{recent: recentTime{seconds: map[tenant.Name]float64{alice: 60, bob: 1}}}
		return &round{cleaner: c, queue: queue, running: map[Log]*task{}}
	}
	if got := newRound(&task{tenant: alice}, &task{tenant: bob}).take(nil).tenant; got != bob {
		t.Errorf("a free thread cleans for %s, want bob", got)
	}
	if got := newRound(&task{tenant: alice}).take(&task{tenant: bob}); got != nil {
		t.Errorf("bob's pass yields to %s, which has had more time", got.tenant)
	}
	if newRound(&task{tenant: alice}).take(&task{tenant: alice}) != nil {
		t.Error("alice's pass yields to another of her own")
	}
}

func TestOnlyATenantAtItsLimitIsCleanedBelowTheDirtyRatio(t *testing.T) {
	ledger := tenant.New(zap.NewNop())
	ledger.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "full", Limits: tenant.Amounts{tenant.Storage: 100}}, {Name: "other"}},
		Match: func(topic string, _ tenant.Owner) (int, bool) { return map[string]int{"other": 1}[topic], false },
	})
	for topic, want := range map[string]bool{"full": true, "other": false} {
		s := State{Progress: Progress{FirstDirty: 1, Horizon: record.NoHorizon}}
		s.Segments = []Segment{{Base: 0, Next: 1, Size: 99}, {Base: 1, Next: 2, Size: 1}}
		s.Config = storage.Config{Compaction: storage.Compaction{MinDirtyRatio: 0.5}}
		s.Config.Holding = ledger.OpenTopic(topic, tenant.Owner{})
		s.Config.Holding.Add(tenant.Storage, 100)
		if got := s.plan(time.Now()).due; got != want {
			t.Errorf("%s: due is %v, want %v", topic, got, want)
		}
	}
}
