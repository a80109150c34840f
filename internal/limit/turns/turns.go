package turns

import (
	"slices"
	"sync"
)

// maxUrgentRun is how many urgent callers are served in a row while a tenant waits. It keeps
// callers that alternate from taking the only slot forever. With more, all tenants together get
// fewer slots beside steady urgent work. With fewer, a burst of that work waits for more of them.
// The value is a guess.
const maxUrgentRun = 4

// Slots is a semaphore that serves waiting tenants round-robin, and each tenant's callers in
// order. A tenant's first caller thus waits for one caller of each other tenant at most,
// however many those have. It is safe for concurrent use.
type Slots struct {
	mu        sync.Mutex
	size      int
	free      int // negative after Resize has removed slots that are held
	tenants   Queue[chan struct{}]
	urgent    []chan struct{} // the callers of Urgent
	urgentRun int
}

// New returns n free slots.
func New(n int) *Slots { return &Slots{size: n, free: n} }

// Acquire takes a free slot and returns nil, or returns a channel that is closed when the
// caller has been given a slot. Only then does it call tenant.
func (s *Slots) Acquire(tenant func() Tenant) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free > 0 {
		s.free--
		return nil
	}
	turn := make(chan struct{})
	if key := tenant(); key == Urgent {
		s.urgent = append(s.urgent, turn)
	} else {
		s.tenants.Push(key, turn)
	}
	return turn
}

// Release passes a slot to the next caller.
func (s *Slots) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release()
}

// Cancel removes a caller that waits. turn is its result of Acquire, and must not be closed yet. So
// the owner of the Slots must keep calls of Release and Resize away meanwhile.
func (s *Slots) Cancel(tenant Tenant, turn <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isTurn := func(other chan struct{}) bool { return other == turn }
	s.urgent = slices.DeleteFunc(s.urgent, isTurn)
	s.tenants.Remove(tenant, isTurn)
}

// Resize changes the number of slots to n. Callers keep the slots that they hold.
func (s *Slots) Resize(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range n - s.size {
		s.release()
	}
	s.free -= max(s.size-n, 0)
	s.size = n
}

func (s *Slots) release() {
	urgentIsNext := s.tenants.Tenants() == 0 || s.urgentRun < maxUrgentRun
	switch {
	case s.free < 0:
		s.free++
	case len(s.urgent) > 0 && urgentIsNext:
		s.urgentRun++
		close(s.urgent[0])
		s.urgent = s.urgent[1:]
	case s.tenants.Tenants() > 0:
		s.urgentRun = 0
		close(s.tenants.Pop())
	default:
		s.urgentRun = 0
		s.free++
	}
}

// Free returns the number of slots that nobody holds.
func (s *Slots) Free() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.free, 0)
}
