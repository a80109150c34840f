package storage

import (
	"math/rand/v2"
	"testing"
)

// A registration is reused, also for another waiter and other sets. It must then wake only that one.
func TestSetsWakeExactlyTheirWaiters(t *testing.T) {
	type watcher struct {
		registration Registration
		waiter       *Waiter
		in           [4]bool
	}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var sets [4]WaiterSet
		var watchers [10]watcher
		var stopped []*Waiter
		for range 500 {
			w, set := &watchers[random.IntN(len(watchers))], random.IntN(len(sets))
			switch {
			case w.waiter != nil && random.IntN(3) == 0:
				w.registration.Stop()
				stopped = append(stopped, w.waiter)
				w.waiter, w.in = nil, [4]bool{}
			case w.waiter == nil:
				w.waiter = NewWaiter(1)
				fallthrough
			default:
				sets[set].Add(w.waiter, &w.registration)
				w.in[set] = true
			}
			set = random.IntN(len(sets))
			sets[set].Wake()
			for i := range watchers {
				if w := &watchers[i]; w.waiter != nil && takeWakeup(w.waiter) != w.in[set] {
					t.Fatalf("seed %d: set %d woke watcher %d: %t, want %t", seed, set, i, !w.in[set], w.in[set])
				}
			}
		}
		for _, w := range stopped {
			if takeWakeup(w) {
				t.Fatalf("seed %d: a waiter woke after its registration was stopped", seed)
			}
		}
	}
}

func takeWakeup(w *Waiter) bool {
	select {
	case <-w.C():
		return true
	default:
		return false
	}
}
