package txn

import (
	"slices"
	"sync"

	"kaasd/internal/tenant"
)

// entry is the state of one transactional ID.
type entry struct {
	id        string
	semaphore chan struct{} // held for a whole operation

	// Changing these fields takes the semaphore and mu; reading them takes either.
	mu           sync.Mutex
	state        state
	participants participantSet // of the open transaction
	ahead        participantSet // also listed in the log, for the open or the next transaction
	regular      bool           // commits are slow, and the latest transaction began soon after one
	decisions    []decision     // not settled, oldest first
	settled      int64          // sequence number of the last dropped decision
	delivered    int64          // sequence number of the last decision with all its markers
	next         int64          // log offset after the last change that a write must wait for
	owner        tenant.Owner
	ownerUnsaved bool            // the log lacks owner
	holding      *tenant.Holding // nil until the ID is claimed or loaded

	// Guarded by mu alone.
	removed  bool // no longer in shard.entries
	throttle throttleHistory
}

func newEntry(id string) *entry {
	return &entry{id: id, semaphore: make(chan struct{}, 1), state: newState()}
}

// apply applies a record that is new or replayed.
func (e *entry) apply(u *update) {
	if u.Reset {
		e.decisions = nil
	}
	if u.Reset || u.State.Status != Ongoing {
		e.participants = participantSet{}
		e.ahead = participantSet{}
		e.throttle = throttleHistory{}
	}
	for _, p := range u.Added {
		e.participants.add(p)
	}
	if !u.Owner.IsZero() {
		e.owner = u.Owner
		e.ownerUnsaved = false
		e.holding.SetOwner(u.Owner)
	}
	e.state = u.State
	e.settled = u.Settled
	e.delivered = max(e.delivered, u.Settled)
	e.decisions = append(e.decisions, u.Decisions...)
	e.decisions = slices.DeleteFunc(e.decisions, func(d decision) bool { return d.Sequence <= u.Settled })
	if len(e.decisions) == 0 {
		e.decisions = nil // frees the array of an idle ID
	}
}

// snapshot returns the record that rebuilds the entry.
func (e *entry) snapshot() *update {
	u := &update{State: e.state, Reset: true, Added: e.participants.list, Decisions: e.decisions, Settled: e.settled, Owner: e.owner}
	if len(e.ahead.list) > 0 {
		u.State = e.stateAhead()
		u.Added = slices.Concat(u.Added, e.ahead.list)
	}
	return u
}

// undelivered returns the decisions that may lack markers.
func (e *entry) undelivered() []decision {
	i := len(e.decisions)
	for i > 0 && e.decisions[i-1].Sequence > e.delivered {
		i--
	}
	return e.decisions[i:]
}

// status returns the state to report.
func (e *entry) status() Status {
	switch pending := e.undelivered(); {
	case len(pending) == 0:
		return e.state.Status
	case pending[0].Commit:
		return PrepareCommit
	}
	return PrepareAbort
}

// participantSet is a set that keeps insertion order. The zero value is empty.
type participantSet struct {
	list    []Participant
	members map[Participant]bool
	bytes   int64 // estimated memory use
}

func (s *participantSet) add(p Participant) {
	if s.members[p] {
		return
	}
	if s.members == nil {
		s.members = map[Participant]bool{}
	}
	s.members[p] = true
	s.list = append(s.list, p)
	s.bytes += participantOverhead + int64(len(p.Group))
}

// targetsOf returns the distinct participants of some decisions.
func targetsOf(decisions []decision) []Participant {
	var set participantSet
	for _, d := range decisions {
		for _, t := range d.Targets {
			set.add(t.Participant)
		}
	}
	return set.list
}
