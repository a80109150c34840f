package txn

import (
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// aheadWindow is the longest pause between the transactions of a regular producer, and how
// long its participants stay registered ahead. The package comment explains the scheme.
const aheadWindow = 15 * time.Second

// committedRecently reports whether the latest transaction was committed within aheadWindow.
func (s state) committedRecently(now time.Time) bool {
	return s.Status == CompleteCommit && now.UnixMilli()-s.UpdatedAt < aheadWindow.Milliseconds()
}

// presumed returns what the log says after a V2 commit while the next transaction may begin
// without a record. Its timeout counts from the latest start that it can have.
func (s state) presumed() state {
	s.Status = Ongoing
	s.Presumed = true
	s.Previous = kafka.NoProducer // or a delayed InitProducerId could abort it without fencing
	s.StartedAt = s.UpdatedAt + aheadWindow.Milliseconds()
	return s
}

// withdrawn undoes presumed.
func (s state) withdrawn() state {
	s.Status = CompleteCommit
	s.Presumed = false
	s.Previous = s.Committer
	s.StartedAt = s.UpdatedAt
	return s
}

// stateAhead returns the state for a record that lists participants ahead.
func (e *entry) stateAhead() state {
	if e.state.Status == Ongoing {
		return e.state
	}
	return e.state.presumed()
}

// awaitsNext reports whether the ID keeps its decision, and anything registered ahead, for
// its next transaction. Settling would drop both.
func (e *entry) awaitsNext(now time.Time) bool {
	busy := e.state.Status == Ongoing || e.state.committedRecently(now)
	return e.regular && busy && len(e.undelivered()) == 0
}

// register appends the registration of participants, and sets e.next to the offset that
// their writes must wait for.
func (s *shard) register(now time.Time, e *entry, added []Participant) error {
	var expected []Participant
	covered := len(added) > 0 && !slices.ContainsFunc(added, func(p Participant) bool { return !e.ahead.members[p] })
	if e.state.Status != Ongoing {
		commitsAreSlow := s.opts.Remote != nil || s.opts.FlushAlways
		regular := commitsAreSlow && e.state.committedRecently(now)
		e.inspect(func() { e.regular = regular })
		if n := len(e.decisions); regular && len(e.ahead.list) == 0 && n > 0 {
			expected = targetsOf(e.decisions[n-1:])
		}
		// Settling can be late. A successor would then count the timeout from before this start.
		covered = covered && regular
	}
	u := &update{State: e.state.begun(now), Added: added, Settled: e.settled}
	if covered && s.opts.FlushAlways {
		// The record would begin a sync, behind which the producer's write would wait for its own.
		e.inspect(func() { s.apply(e, u) })
		return nil
	}
	earlier := e.next
	if err := s.write(now, e, u); err != nil {
		return err
	}
	if covered {
		e.inspect(func() { e.next = earlier })
	}
	s.registerAhead(now, e, expected)
	return nil
}

// registerAhead lists participants in the log, but not in the transaction. If it lacks the
// memory or cannot append, their registrations wait for a commit as usual.
func (s *shard) registerAhead(now time.Time, e *entry, participants []Participant) {
	var ahead participantSet
	for _, p := range participants {
		if !e.participants.members[p] {
			ahead.add(p)
		}
	}
	if len(ahead.list) == 0 || s.isLowAfter(e, ahead.bytes) {
		return
	}
	e.inspect(func() {
		next, err := s.append(now, e, &update{State: e.stateAhead(), Added: ahead.list, Settled: e.settled})
		if err != nil {
			return
		}
		e.next = next
		e.ahead = ahead
		e.holding.Add(tenant.Transactions, ahead.bytes)
	})
}

// withdrawAll withdraws what is registered ahead of transactions that have not begun. It
// skips an ID with an operation in progress, which must not delay a handover.
func (s *shard) withdrawAll(now time.Time) {
	for _, e := range s.all() {
		select {
		case e.semaphore <- struct{}{}:
		default:
			continue
		}
		if e.state.Status != Ongoing && len(e.ahead.list) > 0 {
			_ = s.write(now, e, &update{State: e.state}) // the successor then does as after a crash
		}
		<-e.semaphore
	}
}

// neverBegan reports whether an earlier coordinator presumed a transaction that has written
// nothing, and now cannot. If a participant does not answer, it may have.
func (s *shard) neverBegan(e *entry) bool {
	if !e.state.Presumed || s.deliver(e) != nil {
		return false
	}
	open, err := s.opts.Participants.HasOpenTxn(s.ctx, e.state.Producer.ID, e.participants.list)
	return err == nil && !open
}

// withdrawUnused withdraws the presumed transactions that have written nothing. A single node
// does not wait for their timeout, because no producer can write while it starts.
func (s *shard) withdrawUnused() {
	s.sweep(s.all(), func(e *entry) bool { return e.state.Presumed }, func(now time.Time, e *entry) error {
		if !s.neverBegan(e) {
			return nil
		}
		return s.write(now, e, &update{State: e.state.withdrawn()})
	})
}

// markersAreCommitted reports whether the ID's earlier decisions are no longer needed, on a single
// node whose commits are durable. After Prepare it seldom waits: most markers precede the data.
func (s *shard) markersAreCommitted(e *entry) bool {
	id := e.state.Producer.ID
	if len(e.decisions) == 0 || e.decisions[0].Producer.ID != id {
		return false
	}
	_, err := s.opts.Participants.Prepare(s.ctx, id, targetsOf(e.decisions))
	return err == nil
}
