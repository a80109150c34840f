package segment

import (
	"sync"
	"sync/atomic"

	"kaasd/internal/fatal"
	"kaasd/internal/storage"
)

// waiterSet holds the delayed fetches of one log.
type waiterSet struct {
	n    atomic.Int32 // len(list); lets appends skip mu when it is 0
	mu   sync.Mutex
	list []*registration
}

// registration stores a waiter's index in the list for constant-time removal.
type registration struct {
	*storage.Waiter
	slot int
}

// Watch implements storage.Log.
func (l *Log) Watch(w *storage.Waiter, from int64) (stop func()) {
	defer fatal.OnPanic()
	r := l.waiters.add(w)
	if l.hw.Load() > from || l.start.Load() > from || l.failed.Load() != nil {
		w.Wake()
	}
	return func() { l.waiters.remove(r) }
}

func (s *waiterSet) add(w *storage.Waiter) *registration {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &registration{w, len(s.list)}
	s.list = append(s.list, r)
	s.n.Add(1)
	return r
}

// remove moves the last registration into the slot of r.
func (s *waiterSet) remove(r *registration) {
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

// grew notifies all waiters of n newly visible bytes. Unless they are stable, read_committed
// waiters ignore them.
func (s *waiterSet) grew(n int64, stable bool) {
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

func (s *waiterSet) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.list {
		w.Wake()
	}
}

// wakeCommitted wakes the read_committed waiters.
func (s *waiterSet) wakeCommitted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.list {
		if w.Committed {
			w.Wake()
		}
	}
}
