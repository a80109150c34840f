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
	free      int                        // negative after Resize has removed slots that are held
	round     []Tenant                   // the tenants that wait, the next one first; without Urgent
	queues    map[Tenant][]chan struct{} // of each tenant that waits; never empty
	urgentRun int
}

// New returns n free slots.
func New(n int) *Slots { return &Slots{size: n, free: n, queues: map[Tenant][]chan struct{}{}} }

// Acquire takes a free slot and returns nil, or returns a channel that is closed when the
// caller has been given a slot. Only then does it call tenant.
func (s *Slots) Acquire(tenant func() Tenant) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free > 0 {
		s.free--
		return nil
	}
	key := tenant()
	if s.queues[key] == nil && key != Urgent {
		s.round = append(s.round, key)
	}
	turn := make(chan struct{})
	s.queues[key] = append(s.queues[key], turn)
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
	s.queues[tenant] = slices.DeleteFunc(s.queues[tenant], func(other chan struct{}) bool { return other == turn })
	if len(s.queues[tenant]) == 0 {
		delete(s.queues, tenant)
		s.round = slices.DeleteFunc(s.round, func(other Tenant) bool { return other == tenant })
	}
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
	urgentIsNext := len(s.round) == 0 || s.urgentRun < maxUrgentRun
	switch {
	case s.free < 0:
		s.free++
	case s.queues[Urgent] != nil && urgentIsNext:
		s.urgentRun++
		s.serve(Urgent)
	case len(s.round) > 0:
		s.urgentRun = 0
		tenant := s.round[0]
		s.round = slices.Delete(s.round, 0, 1)
		s.serve(tenant)
		if s.queues[tenant] != nil {
			s.round = append(s.round, tenant)
		}
	default:
		s.urgentRun = 0
		s.free++
	}
}

// serve gives a slot to the first caller of a tenant.
func (s *Slots) serve(tenant Tenant) {
	queue := s.queues[tenant]
	close(queue[0])
	if len(queue) == 1 {
		delete(s.queues, tenant)
		return
	}
	s.queues[tenant] = queue[1:]
}

// Free returns the number of slots that nobody holds.
func (s *Slots) Free() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.free, 0)
}
