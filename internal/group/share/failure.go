package share

import "errors"

// Cause is why a record has failed.
type Cause uint8

// The causes of a failure. Zero means that the record has not failed.
const (
	Rejected     Cause = iota + 1
	LimitReached       // released at share.delivery.count.limit
)

// Failure is a record that waits for its dead letter.
type Failure struct {
	Offset     int64
	Deliveries int16
	Cause      Cause
}

// Outcome is what has become of a failed record.
type Outcome uint8

// The outcomes of a failure.
const (
	Written  Outcome = iota // its letter is durable
	NoTarget                // the group has no dead-letter topic
	Dropped                 // it has no letter for another reason
	outcomes
)

// String returns the name of o in metrics.
func (o Outcome) String() string {
	return [...]string{Written: "written", NoTarget: "no_target", Dropped: "dropped"}[o]
}

// FailureCounts counts failed records by Outcome.
type FailureCounts [outcomes]int64

// Drop is a failed record that was finished without a letter.
type Drop struct {
	Topic     string
	Partition int32
	Offset    int64
	Reason    error
}

var (
	errLimitReached = errors.New("the record has reached the delivery limit, and the group has no dead-letter topic")
	errRetention    = errors.New("the record was deleted while its letter was waiting")
	errReset        = errors.New("the group's offsets were reset while the letter was waiting")
	errDeleted      = errors.New("the group, its offsets or the topic was deleted while the letter was waiting")
)

// failures is what a group remembers of its failed records. None of it is persisted.
type failures struct {
	counts FailureCounts
	// Since the last call of TakeFailureEvents:
	waiting   []Key
	firstDrop *Drop
}

// FailureCounts returns the outcomes since the group was loaded.
func (g *Group) FailureCounts() FailureCounts { return g.failures.counts }

// TakeFailureEvents returns the partitions in which records have begun to wait since the last call,
// and the first drop, if any. A rejection without a target is ordinary, and is not returned.
func (g *Group) TakeFailureEvents() (waiting []Key, drop *Drop) {
	f := g.failures
	g.failures = failures{counts: f.counts}
	return f.waiting, f.firstDrop
}

// fail makes an acquired span wait. The log keeps the state from before the acquisition.
func (p *partition) fail(s *span, cause Cause) {
	s.delivery = delivery{count: s.count, cause: cause}
	p.failed = true
}

// admitFailures ends an edit in which records have failed. Without a target, they are done at once.
func (g *Group) admitFailures(k Key, p *partition) {
	p.failed = false
	if g.HasTarget != nil && g.HasTarget() {
		g.failures.waiting = append(g.failures.waiting, k)
		return
	}
	for i, s := range p.spans {
		if !s.waiting() || s.writing {
			continue
		}
		var reason error
		if s.cause == LimitReached {
			reason = errLimitReached
		}
		g.countFailures(k, s, NoTarget, reason)
		p.finish(&p.spans[i])
	}
}

// abandonLetters counts the waiting records below end as dropped. The caller then removes their state.
func (g *Group) abandonLetters(k Key, end int64, reason error) {
	p := g.partition(k)
	for _, s := range p.overlapping(p.start, end) {
		if s.waiting() {
			s.to = min(s.to, end)
			g.countFailures(k, s, Dropped, reason)
		}
	}
}

func (g *Group) countFailures(k Key, s span, outcome Outcome, reason error) {
	g.failures.counts[outcome] += s.to - s.from
	if outcome != Written && reason != nil && g.failures.firstDrop == nil {
		g.failures.firstDrop = &Drop{Topic: g.topics[k.Topic].name, Partition: k.Partition, Offset: s.from, Reason: reason}
	}
}

// BeginLetters returns the first waiting records of a partition, at most limit. The next call for
// the partition must follow the FinishLetters of this one, if there is any.
func (g *Group) BeginLetters(k Key, limit int) (failed []Failure) {
	if g.partition(k) == nil {
		return nil
	}
	g.edit(k, func(p *partition) {
		for i, s := range p.spans {
			if !s.waiting() {
				continue
			}
			for offset := s.from; offset < s.to && len(failed) < limit; offset++ {
				p.spans[i].writing = true
				failed = append(failed, Failure{Offset: offset, Deliveries: s.count, Cause: s.cause})
			}
		}
	})
	return failed
}

// FinishLetters finishes the first records of a result of BeginLetters, one for each outcome. The
// others keep waiting. reason explains the first record that has no letter.
func (g *Group) FinishLetters(k Key, failed []Failure, outcomes []Outcome, reason error) {
	if g.partition(k) == nil {
		return
	}
	g.edit(k, func(p *partition) {
		for i, outcome := range outcomes {
			offset := failed[i].Offset
			// After a reset, the offset may be in flight again, or even wait for another letter.
			current := p.overlapping(offset, offset+1)
			if len(current) == 0 || !current[0].writing {
				continue
			}
			p.update(offset, offset+1, func(s *span) {
				g.countFailures(k, *s, outcome, reason)
				p.finish(s)
			})
		}
	})
}
