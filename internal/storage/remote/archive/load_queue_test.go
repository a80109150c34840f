package archive

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/limit/turns"
)

func user(name string) turns.Tenant { return turns.Tenant{User: name} }

// wantNew asks for up to n new loads, and returns those that got a place.
func wantNew(q *loadQueue, tenant turns.Tenant, n int) (loads []*load) {
	for range n {
		if l := newLoad(); q.want(l, tenant) {
			loads = append(loads, l)
		}
	}
	return loads
}

func countStarted(loads []*load) (n int) {
	for _, l := range loads {
		if l.started() {
			n++
		}
	}
	return n
}

func TestSpareSlotsGoToTenantsWithFewLoads(t *testing.T) {
	q := newLoadQueue()
	replay := wantNew(q, user("ads"), 100)
	equal(t, "loads of a lone replay", countStarted(replay), 16)
	a := wantNew(q, user("a"), 5)
	b := wantNew(q, user("b"), 5)
	c := wantNew(q, user("c"), 1)
	equal(t, "loads of three more tenants", []int{countStarted(a), countStarted(b), countStarted(c)}, []int{2, 2, 0})
	q.end(a[0])
	equal(t, "loads after one of a has ended", []int{countStarted(a), countStarted(c)}, []int{2, 1})
	q.end(c[0])
	equal(t, "loads after that of c has ended", []int{countStarted(a), countStarted(replay)}, []int{3, 16})
}

func TestFullQueueHasPlacesForOtherTenants(t *testing.T) {
	q := newLoadQueue()
	equal(t, "places of a lone replay", len(wantNew(q, user("ads"), 1000)), 256)
	equal(t, "places of a second replay", len(wantNew(q, user("logs"), 1000)), 16)
	equal(t, "further places of the first", len(wantNew(q, user("ads"), 1000)), 0)
	for i := range 8 {
		if got := len(wantNew(q, user(fmt.Sprint(i)), 1000)); got < 2 {
			t.Errorf("tenant %d: got %d places, want at least 2", i, got)
		}
	}
	for i := range 100 {
		wantNew(q, user(fmt.Sprint("late", i)), 2)
	}
	equal(t, "places in all", q.pending, 256+64)
}

func TestSharedLoadStartsAtTheEarlierTurn(t *testing.T) {
	q := newLoadQueue()
	replay := wantNew(q, user("ads"), 100)
	wantNew(q, user("a"), 2)
	wantNew(q, user("b"), 2) // no spare slot is left
	last := replay[99]
	q.want(last, user("shop"))
	q.end(replay[0])
	q.end(replay[1])
	equal(t, "started in the second turn", last.started(), true)
	equal(t, "pending loads of ads and shop", []int{q.pendingOf(user("ads")), q.pendingOf(user("shop"))}, []int{97, 1})
}

func TestLoadQueueKeepsItsBoundsAndLosesNothing(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		tenants := []turns.Tenant{turns.Urgent}
		for i := range 1 << (seed % 7) {
			tenants = append(tenants, user(fmt.Sprint(i)))
		}
		q := newLoadQueue()
		var loads []*load
		for step := 0; step < 1500 || len(loads) > 0; step++ {
			tenant := tenants[rng.IntN(1+rng.IntN(len(tenants)))]
			switch choice := rng.IntN(4); {
			case step < 1500 && (choice < 2 || len(loads) == 0):
				loads = append(loads, wantNew(q, tenant, 1)...)
			case choice == 2:
				q.want(loads[rng.IntN(len(loads))], tenant)
			default:
				i := slices.IndexFunc(loads, (*load).started)
				q.end(loads[i])
				loads = slices.Delete(loads, i, i+1)
			}
			running := countStarted(loads)
			if running < min(len(loads), maxRunningLoads-spareLoads) || running > maxRunningLoads+spareLoads {
				t.Fatalf("seed %d, step %d: %d of %d loads run", seed, step, running, len(loads))
			}
			if q.pending > maxPendingLoads+sparePlaces || len(q.waiting) > 0 && q.slots.Free() > 0 {
				t.Fatalf("seed %d, step %d: %d pending loads, %d free slots", seed, step, q.pending, q.slots.Free())
			}
		}
		equal(t, "free slots at the end", q.slots.Free(), maxRunningLoads)
		equal(t, "what is left", []int{q.pending, q.spares, len(q.waiting), len(q.tenants)}, []int{0, 0, 0, 0})
	}
}
