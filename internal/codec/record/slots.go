package record

import (
	"time"

	"kaasd/internal/turns"
)

// Waiter is the client whose batch may have to wait for a decoder. Its methods are called
// only if it does.
type Waiter interface {
	// Tenant returns a comparable value. Batches with equal values take one turn per round.
	Tenant() any
	// Waited reports a wait that began at start and has just ended.
	Waited(start time.Time)
}

// slots bounds the decoders that run at once, and serves waiting tenants in turns.
type slots struct{ *turns.Slots }

func newSlots(n int) slots { return slots{turns.New(n)} }

// do calls work while it holds a slot. A nil Waiter stands for the broker's own work.
func (s slots) do(w Waiter, work func() error) error {
	turn := s.Acquire(func() any {
		if w == nil {
			return nil
		}
		return w.Tenant()
	})
	if turn != nil {
		start := time.Now()
		<-turn
		if w != nil {
			w.Waited(start)
		}
	}
	defer s.Release()
	return work()
}
