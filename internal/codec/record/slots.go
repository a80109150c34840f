package record

import "kaasd/internal/limit/turns"

// Waiter is the client whose batch may have to wait for a decoder. Its methods are called
// only if it does.
type Waiter interface {
	// Tenant returns whose turn the batch takes. Each tenant has one turn per round.
	Tenant() turns.Tenant
	turns.Observer
}

// slots bounds the decoders that run at once, and serves waiting tenants in turns.
type slots struct{ *turns.Slots }

func newSlots(n int) slots { return slots{turns.New(n)} }

// do calls work while it holds a slot. A nil Waiter stands for the broker's own work.
func (s slots) do(w Waiter, work func() error) error {
	turn := s.Acquire(func() turns.Tenant {
		if w == nil {
			return turns.Own("decode")
		}
		return w.Tenant()
	})
	if turn != nil {
		end := beginWait(w)
		<-turn
		end()
	}
	defer s.Release()
	return work()
}

func beginWait(w Waiter) (end func()) {
	if w == nil {
		return func() {}
	}
	return w.BeginWait(turns.ForCPU)
}
