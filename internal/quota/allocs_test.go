package quota

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// Covers bucket lookup and charging at every level, and without a quota.
func TestChargesAllocateNothing(t *testing.T) {
	for _, entity := range append(levelEntities, "user=other") {
		e := newKafka()
		now := e.clock.Start.Add(time.Minute)
		for _, key := range keyOf {
			setQuotaAt(t, e, now, entity, key, 1e9)
		}
		c := e.Client("u", "c")
		for what, f := range map[string]func(){
			"a charge": func() { c.Charge(model.Produce, 1000, now) },
			"a fetch":  func() { c.Take(model.Fetch, 1000, now).Settle(500, now) },
			"work":     func() { c.Work(time.Microsecond, now) },
			"mutation": func() { c.Mutate(1, true, now) },
			"a charge after a change": func() {
				e.generation.Add(1)
				c.Charge(model.Produce, 1000, now)
			},
			"joining": func() { c.Join(model.Produce, 0, now) },
		} {
			if n := testing.AllocsPerRun(100, f); n != 0 {
				t.Errorf("%s under %s: %v allocations, want 0", what, entity, n)
			}
		}
	}
	e := newKafka()
	setQuota(t, e, "ip", kafka.ConnectionCreationRate, 1e9)
	e.Admit("L", peer, time.Now())
	if n := testing.AllocsPerRun(100, func() { e.Admit("L", peer, time.Now()) }); n > 1 { // the address as a string
		t.Errorf("a connection makes %v allocations", n)
	}
}
