package storage

import (
	"sync"
	"sync/atomic"

	"kaasd/internal/fatal"
)

// WaiterSet holds the delayed fetches of one log. It is safe for concurrent use.
type WaiterSet struct {
	n atomic.Int32 // registrations; lets appends skip mu when it is 0

	// A removal leaves a gap. Moving another registration into it would touch the memory of another fetch, which
	// is rarely in the processor's cache.
	mu   sync.Mutex
	list []*Registration
	gaps []int32 // the indexes of nil in list
}

// Registration is the place of a waiter in a WaiterSet. The caller provides its memory, so a fetch
// of many partitions allocates once. The zero value is ready for use. It must not be copied while
// in use, and belongs to one goroutine at a time.
type Registration struct {
	waiter   *Waiter                   // nil unless in use
	notified atomic.Bool               // since Add
	slot     int32                     // index in the set's list, for constant-time removal
	set      atomic.Pointer[WaiterSet] // nil once removed, so that a fetch session retains no deleted log
	next     *Registration             // for a log that watches further sets
}

// Add registers w until r is stopped. One r may be added to several sets.
func (s *WaiterSet) Add(w *Waiter, r *Registration) {
	if r.InUse() {
		r.next = &Registration{next: r.next}
		r = r.next
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.waiter = w
	r.setNotified(false)
	r.set.Store(s)
	if last := len(s.gaps) - 1; last >= 0 {
		r.slot, s.gaps = s.gaps[last], s.gaps[:last]
		s.list[r.slot] = r
	} else {
		r.slot = int32(len(s.list))
		s.list = append(s.list, r)
	}
	s.n.Add(1)
}

// InUse reports whether r was added to a set, and not stopped since.
func (r *Registration) InUse() bool { return r.waiter != nil }

// Wake wakes the waiter of a log that has changed before Add.
func (r *Registration) Wake() {
	r.setNotified(true)
	r.waiter.Wake()
}

// setNotified avoids the atomic store if it can, which costs as much as the lock of a set.
func (r *Registration) setNotified(notified bool) {
	if r.notified.Load() != notified {
		r.notified.Store(notified)
	}
}

// Notified reports whether the log has reported anything since Add. If not, it has neither failed nor gained
// records since the read that preceded Log.Watch. Call it after Stop.
func (r *Registration) Notified() bool { return r.notified.Load() }

// Stop removes r from its sets, if it has any. It can then be used again.
func (r *Registration) Stop() {
	for part := r; part != nil; part = part.next {
		part.remove()
		if part != r && part.notified.Load() {
			r.setNotified(true)
		}
	}
	r.waiter, r.next = nil, nil
}

func (r *Registration) remove() {
	defer fatal.OnPanic()
	s := r.set.Load()
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.set.Load() != nil {
		s.list[r.slot] = nil
		s.gaps = append(s.gaps, r.slot)
		s.n.Add(-1)
		r.set.Store(nil)
	}
}

// each calls notify for every waiting fetch, and closes the gaps. It removes the relays that have no
// fetch, so that an abandoned fetch session slows down only one append.
func (s *WaiterSet) each(notify func(*Waiter)) {
	if s.n.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.list[:0]
	for _, r := range s.list {
		if r == nil {
			continue
		}
		w := r.waiter.target()
		if w == nil {
			r.set.Store(nil)
			continue
		}
		r.slot = int32(len(kept))
		kept = append(kept, r)
		r.setNotified(true)
		notify(w)
	}
	clear(s.list[len(kept):])
	s.list, s.gaps = kept, s.gaps[:0]
	s.n.Store(int32(len(kept)))
}

// Grew notifies all waiters of n newly visible bytes. Unless they are stable, read_committed
// waiters ignore them.
func (s *WaiterSet) Grew(n int64, stable bool) {
	s.each(func(w *Waiter) {
		if stable || !w.Committed {
			w.Grew(n)
		}
	})
}

// Wake wakes all waiters.
func (s *WaiterSet) Wake() { s.each((*Waiter).Wake) }

// WakeCommitted wakes the read_committed waiters.
func (s *WaiterSet) WakeCommitted() {
	s.each(func(w *Waiter) {
		if w.Committed {
			w.Wake()
		}
	})
}

// Moved tells the relays that an offset has moved. It wakes no fetch.
func (s *WaiterSet) Moved() { s.each(func(*Waiter) {}) }
