package fetchsession

import (
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Fetch is one request's use of a session. The zero value stands for a full fetch, and supports
// only Incremental and ID.
//
// A Fetch is current until another request begins on its session, or the session is closed.
// From then on it changes nothing, and should respond with what it has.
type Fetch struct {
	session *session
	request uint64
}

// Log is what a session needs of an idle partition; see storage.Log.
type Log interface {
	Watch(w *storage.Waiter, from int64, r *storage.Registration)
	Offsets() storage.Offsets
}

// Result is what a response says about a partition.
type Result struct {
	Position
	HadRecords bool
	Idle       Log // set if the consumer has nothing to read until this log changes
}

// Incremental reports whether the fetch has a session.
func (f Fetch) Incremental() bool { return f.session != nil }

// ID returns the session ID, or 0 for a full fetch.
func (f Fetch) ID() int32 {
	if f.session == nil {
		return 0
	}
	return f.session.id
}

// current requires session.mu.
func (f Fetch) current() bool { return f.request == f.session.request }

// Watch makes w wait for the idle partitions too, until Unwatch. It also wakes w when f is no
// longer current.
func (f Fetch) Watch(w *storage.Waiter) {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.current() {
		s.inbox.watch(w)
	} else {
		w.Wake()
	}
}

// Unwatch ends Watch.
func (f Fetch) Unwatch(w *storage.Waiter) { f.session.inbox.unwatch(w) }

// Changed makes the idle partitions active whose logs have changed. If there are any, it returns
// all active partitions, which replace those from Begin.
func (f Fetch) Changed() (positions []Position, current bool) {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if !f.current() {
		return nil, false
	}
	changed := s.inbox.take()
	if len(changed) == 0 {
		return nil, true
	}
	s.activate(changed...)
	return s.positions(), true
}

// All makes every partition active and returns them. It returns nil unless f is current.
func (f Fetch) All() []Position {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if !f.current() {
		return nil
	}
	s.activate(s.entries...)
	return s.positions()
}

// EachTopic calls visit for the topics of the session until it returns false. It holds the
// session's lock meanwhile.
func (f Fetch) EachTopic(visit func(name string, id kafka.TopicID) bool) {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := s.entries
	for len(rest) > 0 && visit(rest[0].Topic, rest[0].TopicID) {
		rest = rest.afterTopic()
	}
}

// Finish records the response. result describes the partition with index i in the latest
// positions. Those that returned records move to the end of the session, so that none starves.
func (f Fetch) Finish(result func(i int) Result) {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if !f.current() {
		return
	}
	active := s.active[:0]
	for i, e := range s.active {
		r := result(i)
		e.Position = r.Position
		if r.HadRecords {
			s.moveLast(e)
		}
		if r.Idle != nil {
			e.watch(r.Idle)
		} else {
			active = append(active, e)
		}
	}
	clear(s.active[len(active):])
	s.active = shrink(active)
}
