package storage

import (
	"sync"
	"sync/atomic"

	"kaasd/internal/fatal"
)

// WaiterSet holds the delayed fetches of one log. It is safe for concurrent use.
type WaiterSet struct {
	n    atomic.Int32 // len(list); lets appends skip mu when it is 0
	mu   sync.Mutex
	list []*registration
}

// registration stores a waiter's index in the list for constant-time removal.
type registration struct {
	*Waiter
	slot int
}

// Add registers w until remove is called.
func (s *WaiterSet) Add(w *Waiter) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &registration{w, len(s.list)}
	s.list = append(s.list, r)
	s.n.Add(1)
	return func() { s.remove(r) }
}

// remove moves the last registration into the slot of r.
func (s *WaiterSet) remove(r *registration) {
	defer fatal.OnPanic()
	s.mu.Lock()
	defer s.mu.Unlock()
	end := len(s.list) - 1
	last := s.list[end]
	s.list[r.slot], last.slot = last, r.slot
	s.list[end] = nil
	s.list = s.list[:end]
	s.n.Add(-1)
}

// Grew notifies all waiters of n newly visible bytes. Unless they are stable, read_committed
// waiters ignore them.
func (s *WaiterSet) Grew(n int64, stable bool) {
	if s.n.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.list {
		if stable || !w.Committed {
			w.Grew(n)
		}
	}
}

// Wake wakes all waiters.
func (s *WaiterSet) Wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.list {
		w.Wake()
	}
}

// WakeCommitted wakes the read_committed waiters.
func (s *WaiterSet) WakeCommitted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.list {
		if w.Committed {
			w.Wake()
		}
	}
}
