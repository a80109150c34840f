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
	list []*Registration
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
	r.notified.Store(false)
	r.slot = int32(len(s.list))
	r.set.Store(s)
	s.list = append(s.list, r)
	s.n.Add(1)
}

// InUse reports whether r was added to a set, and not stopped since.
func (r *Registration) InUse() bool { return r.waiter != nil }

// Wake wakes the waiter of a log that has changed before Add.
func (r *Registration) Wake() {
	r.notified.Store(true)
	r.waiter.Wake()
}

// Notified reports whether the log may have failed, or moved an offset, between the read that preceded
// Log.Watch and Stop. Call it after Stop.
func (r *Registration) Notified() bool { return r.notified.Load() }

// Stop removes r from its sets, if it has any. It can then be used again.
func (r *Registration) Stop() {
	for part := r; part != nil; part = part.next {
		part.remove()
		if part != r && part.notified.Load() {
			r.notified.Store(true)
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
		s.removeLocked(r)
	}
}

// removeLocked moves the last registration into the slot of r.
func (s *WaiterSet) removeLocked(r *Registration) {
	end := len(s.list) - 1
	last := s.list[end]
	s.list[r.slot], last.slot = last, r.slot
	s.list[end] = nil
	s.list = s.list[:end]
	s.n.Add(-1)
	r.set.Store(nil)
}

// each calls notify for every waiting fetch. It removes the relays that have none, so that an
// abandoned fetch session slows down only one append.
func (s *WaiterSet) each(notify func(*Waiter)) {
	if s.n.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 0; i < len(s.list); {
		w := s.list[i].waiter.target()
		if w == nil {
			s.removeLocked(s.list[i])
			continue
		}
		s.list[i].notified.Store(true)
		notify(w)
		i++
	}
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
