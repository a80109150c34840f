package txn

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
)

// maxUnsettled is the number of decisions at which an ID settles them itself
// instead of leaving that to the background task.
const maxUnsettled = 64

// decide moves an ID to a state without an open transaction. If one is open, it
// commits or aborts it as next says, and counts it in result. The package comment
// explains the order.
func (s *shard) decide(now time.Time, e *entry, next state, result prometheus.Counter) (err error) {
	d := Decision{
		Producer: e.state.Producer,
		Commit:   next.Status == CompleteCommit,
		Fence:    next.Producer != e.state.Producer,
	}
	u := &update{State: next}
	participants := e.participants.list
	if e.state.Status == Ongoing {
		d.Targets, err = s.prepare(d, participants)
		if err != nil {
			s.logLimited(zap.WarnLevel, "cannot end a transaction because a partition or group is unavailable", e, zap.Error(err))
			return unavailable(err)
		}
		u.Decisions = []decision{{Sequence: e.settled + int64(len(e.decisions)) + 1, Decision: d}}
	}
	hurries := s.opts.FlushAlways && e.regular && d.Commit
	if hurries && s.markersAreCommitted(e) {
		u.Settled = e.delivered
	}
	if err := s.write(now, e, u); err != nil {
		return err
	}
	// In V1, a successor could not tell a retry of this commit from the next one.
	if e.regular && d.Commit && d.Fence && next.Producer.ID == d.Producer.ID {
		s.registerAhead(now, e, participants)
	}
	// A power failure must not undo a commit or give a fenced producer its epoch back.
	if d.Commit || d.Fence {
		err = s.sync()
	} else {
		err = s.wait(e.next)
	}
	if err != nil {
		return err
	}
	result.Add(float64(len(u.Decisions)))
	_ = s.writeMarkers(e, hurries) // the decision stands, and settleAll retries
	return nil
}

// prepare returns the targets of a decision, after making a commit's data durable.
// An abort that raises the epoch contacts no participant, so one that is
// unavailable cannot prevent a timeout.
func (s *shard) prepare(d Decision, participants []Participant) ([]Target, error) {
	targets := make([]Target, len(participants))
	for i, p := range participants {
		targets[i] = Target{Participant: p, Before: AnyOffset}
	}
	if !d.Commit && d.Fence {
		return targets, nil
	}
	offsets, err := s.opts.Participants.Prepare(s.ctx, d.Producer.ID, participants)
	if err != nil {
		return nil, err
	}
	for i := range targets {
		targets[i].Before = offsets[i]
	}
	// With FlushAlways, Prepare has made the data durable, and Sync would wait for that of others.
	if d.Commit && s.opts.Sync && !s.opts.FlushAlways {
		err = s.opts.Participants.Sync(s.ctx, participants)
	}
	return targets, err
}

// deliver writes the missing markers of an ID's decisions, oldest first. After a
// failure it goes on with the participants that the failed decision does not name.
// The others must wait, or a later marker could decide the earlier transaction.
func (s *shard) deliver(e *entry) error { return s.writeMarkers(e, false) }

// writeMarkers is deliver. With noWait, it does not wait for the markers of a commit.
func (s *shard) writeMarkers(e *entry, noWait bool) (failure error) {
	var blocked participantSet
	for _, d := range e.undelivered() {
		d.NoWait = noWait && d.Commit
		if failure != nil {
			d.Targets = slices.DeleteFunc(slices.Clone(d.Targets), func(t Target) bool { return blocked.members[t.Participant] })
		}
		if err := s.opts.Participants.WriteMarkers(s.ctx, d.Decision, s.epoch); err != nil {
			failure = s.markerError(e, err)
			for _, t := range d.Targets {
				blocked.add(t.Participant)
			}
		}
		if failure == nil {
			e.inspect(func() { e.delivered = d.Sequence })
		}
	}
	return failure
}

// settle makes the markers of an ID's decisions durable and drops the decisions.
// Its record needs no wait: if that is lost, the markers are only sent again.
func (s *shard) settle(now time.Time, e *entry) error {
	if err := s.deliver(e); err != nil {
		return err
	}
	if len(e.decisions) == 0 {
		return nil
	}
	if s.opts.Sync {
		if err := s.opts.Participants.Sync(s.ctx, targetsOf(e.decisions)); err != nil {
			return s.markerError(e, err)
		}
	}
	return s.write(now, e, &update{State: e.state, Settled: e.delivered})
}

// catchUp must succeed before a producer writes. It completes the ID's earlier
// transactions and bounds the memory of their decisions.
func (s *shard) catchUp(now time.Time, e *entry) error {
	if len(e.decisions) >= maxUnsettled || s.isLow(e) {
		return s.settle(now, e)
	}
	return s.deliver(e)
}

func (s *shard) markerError(e *entry, err error) error {
	s.opts.Metrics.markerFailures.Inc()
	s.logLimited(zap.ErrorLevel, "cannot write transaction markers; retrying", e, zap.Error(err))
	return kafka.Hide(kafka.ConcurrentTransactions, err)
}
