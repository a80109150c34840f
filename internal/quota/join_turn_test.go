package quota

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

var bothModels = []func() *Enforcer{plainEnforcer, func() *Enforcer { return newKafka() }}

func TestOnlyTheLastReleasedConnectionPassesItsTurn(t *testing.T) {
	e, now := chargedEnforcer(5000)
	var held []*Mute
	for len(held) < 3 {
		if m := e.Client("alice", "").Join(model.Produce, 500, now); m != nil {
			held = append(held, m)
		}
	}
	now = now.Add(4 * time.Second)
	expect := func(i int, want time.Duration) {
		t.Helper()
		if got := held[i].Remaining(now); got != want {
			t.Fatalf("connection %d waits %v, want %v", i, got, want)
		}
	}
	expect(0, 0)
	held[0].Done()
	<-held[1].Changed()
	expect(1, 500*time.Millisecond)
	held[0].PassTurn(now)
	if len(held[1].Changed()) == 0 {
		t.Error("the next connection was not woken")
	}
	expect(1, 0)
	held[0].PassTurn(now)
	expect(2, 500*time.Millisecond)
}

func TestSmallFirstRequestPassesHeldConnections(t *testing.T) {
	for _, enforcer := range bothModels {
		e := enforcer()
		setPolicy(t, e, "quotas: [{user: a, produce: 256KiB}]")
		now := time.Now()
		isHeld := func(size int) bool { return e.Client("a", "").Join(model.Produce, size, now) != nil }
		e.Client("a", "").Charge(model.Produce, 10e6, now)
		for range bucket.MaxJoin {
			isHeld(500_000)
		}
		if !isHeld(17 << 10) {
			t.Error("a request above 1/16 of the rate is not held")
		}
		passed := 0
		for passed < 100 && !isHeld(8000) {
			passed++
		}
		if passed != 5 {
			t.Errorf("%d requests of 8 kB passed at once, want 5", passed)
		}
		for i := range 40 {
			if isHeld(300) {
				t.Fatalf("request %d of 300 bytes is held", i)
			}
		}
	}
}

func TestConnectionPerSmallRecordKeepsQuotaAndStarvesNobody(t *testing.T) {
	soak.RacedInSoak(t)
	for _, enforcer := range bothModels {
		for _, size := range []int{200, 1000} {
			simulateKind(t, model.Produce, enforcer, "quotas: [{user: a, produce: 20kB}]", func(s *simulation) {
				lasting := s.start("a", 4, 20_000, time.Millisecond)
				loops := s.startReconnecting("a", 20, size)
				time.Sleep(2 * time.Minute)
				rates, sum := s.rates(20*time.Minute, lasting, loops)
				s.within(1, fmt.Sprint("rate with records of ", size), sum, 20e3)
				if rates[0] < sum/2 {
					s.Errorf("records of %d: the lasting producers got %.0f of %.0f B/s, want half or more", size, rates[0], sum)
				}
			})
		}
	}
}
