package fetchsession

import (
	"cmp"
	"container/list"
	"slices"
	"sync"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// View is everything besides its log that decides what a fetch gets from a partition.
type View struct {
	Rules     uint64 // auth.Authorizer.Version
	Caller    auth.Caller
	Namespace string // its key
	Serving   bool   // the broker is in contact with its cluster
	Committed bool   // isolation level read_committed
}

// session is the fetch state of one consumer.
type session struct {
	id        int32
	user      string
	namespace string // as in View
	byID      bool   // topics are identified by ID

	// Guarded by Cache.mu.
	epoch    int32 // expected in the next request
	lastUsed time.Time
	use      *list.Element // in Cache.byUse
	holding  *tenant.Holding
	overhead int // bytes that it holds besides its partitions

	inbox inbox

	mu       sync.Mutex
	closed   bool
	request  uint64 // the number of the latest request; only that one may change the session
	view     View   // under which the idle partitions were read
	entries  entries
	active   []*entry // by rank; the latest request's partitions correspond to these
	lastRank uint64
}

// entry is one partition of a session. limit.FetchSessionPartitionBytes covers it, its
// registration with the log, and its places in the session's lists.
type entry struct {
	Position
	rank      uint64 // partitions are read in ascending order
	inbox     *inbox
	waiter    storage.Waiter       // relays to the entry
	watching  storage.Registration // in use while the partition is idle
	changed   bool                 // in the inbox; guarded by inbox.mu while the partition is idle
	forgotten bool
}

// resizing is the number of partitions in a session before and after a request.
type resizing struct{ before, after int }

// begin applies a request and returns the active partitions. The Fetch is zero if s is closed.
func (s *session) begin(requested []Position, forgotten []message.FetchForgottenTopic, view View) (Fetch, []Position, resizing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return Fetch{}, nil, resizing{}
	}
	s.request++
	s.inbox.interrupt()
	before := len(s.entries)
	s.put(requested)
	s.forget(forgotten)
	if view != s.view {
		s.view = view
		s.activate(s.entries...)
	}
	s.activate(s.inbox.take()...)
	return Fetch{s, s.request}, s.positions(), resizing{before, len(s.entries)}
}

// put adds or updates distinct partitions, and makes them active.
func (s *session) put(positions []Position) {
	var added []*entry
	for i := range positions {
		p := &positions[i]
		if at, found := s.entries.search(&p.Key); found {
			e := s.entries[at]
			e.LeaderEpoch, e.Offset, e.MaxBytes = p.LeaderEpoch, p.Offset, p.MaxBytes
			s.activate(e)
			continue
		}
		e := &entry{Position: *p, inbox: &s.inbox}
		e.waiter.RelayTo(e)
		s.moveLast(e)
		added = append(added, e)
	}
	s.active = append(s.active, added...)
	s.entries = s.entries.insert(added)
}

// forget removes the partitions in a request's ForgottenTopicsData.
func (s *session) forget(topics []message.FetchForgottenTopic) {
	var removed []int
	for _, t := range topics {
		for _, index := range t.Partitions {
			at, found := s.entries.search(&Key{Topic: t.Topic, TopicID: t.TopicID, Index: index})
			if found && !s.entries[at].forgotten {
				s.entries[at].forgotten = true
				s.entries[at].stopWatching()
				removed = append(removed, at)
			}
		}
	}
	if len(removed) == 0 {
		return
	}
	s.entries = shrink(s.entries.remove(removed))
	s.active = shrink(slices.DeleteFunc(s.active, func(e *entry) bool { return e.forgotten }))
}

// activate makes idle partitions active. It leaves the order to positions.
func (s *session) activate(list ...*entry) {
	for _, e := range list {
		if e.stopWatching() {
			s.active = append(s.active, e)
		}
	}
}

// stopWatching reports whether e was idle.
func (e *entry) stopWatching() bool {
	if !e.watching.InUse() {
		return false
	}
	e.watching.Stop()
	e.changed = false
	return true
}

// watch makes e idle. If the log has changed since it was read, e goes straight to the inbox.
func (e *entry) watch(log Log) {
	log.Watch(&e.waiter, e.HighWatermark, &e.watching)
	if log.Offsets().Start != e.LogStart {
		e.waiter.Wake()
	}
}

func (s *session) moveLast(e *entry) {
	s.lastRank++
	e.rank = s.lastRank
}

// positions sorts the active partitions and returns a copy.
func (s *session) positions() []Position {
	slices.SortFunc(s.active, func(a, b *entry) int { return cmp.Compare(a.rank, b.rank) })
	positions := make([]Position, len(s.active))
	for i, e := range s.active {
		positions[i] = e.Position
	}
	return positions
}

// close stops watching the logs. A waiting fetch responds, because it would miss their records.
func (s *session) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		e.stopWatching()
	}
	s.closed = true
	s.request++
	s.entries, s.active = nil, nil
	s.inbox.interrupt()
}
