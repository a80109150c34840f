package producer

import (
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Range is the offsets from First up to but not including Next.
type Range struct{ First, Next int64 }

// Overlaps reports whether r has an offset in [first, next).
func (r Range) Overlaps(first, next int64) bool { return max(r.First, first) < min(r.Next, next) }

// Guard returns the guard under which Check accepts the transactional batch b.
// now is in Unix ms.
func (p *State) Guard(b record.Batch, now int64) storage.TxnGuard {
	e := p.touch(b.ProducerID(), now)
	if e.guard == 0 {
		p.lastGuard++
		e.guard = p.lastGuard
	}
	// If the coordinator rejects a new producer's first batch with a retriable
	// error, the second must not overtake it.
	epoch, sequence := b.ProducerEpoch(), b.BaseSequence()
	if !e.written() && (epoch != e.epoch || sequence < e.firstSequence) {
		e.epoch, e.firstSequence = epoch, sequence
	}
	return e.guard
}

// Revoke invalidates the guards that a producer has been given.
func (p *State) Revoke(producerID int64) {
	if e := p.byID[producerID]; e != nil {
		e.guard = 0
	}
}

// End returns the offset after a producer's last batch or marker, or 0 if it has none.
func (p *State) End(producerID int64) int64 {
	if e := p.byID[producerID]; e != nil {
		return e.lastOffset() + 1
	}
	return 0
}

// checkTxn checks that b fits the transaction state of e, which may be nil.
func (p *State) checkTxn(e *entry, b record.Batch, guard storage.TxnGuard) error {
	switch {
	case b.Transactional() && (e == nil || guard == 0 || guard != e.guard):
		return kafka.Errorf(kafka.InvalidTxnState, "producer %d has no transaction open on this partition", b.ProducerID())
	case e != nil && p.inTxn(e) && (!b.Transactional() || b.ProducerEpoch() != e.epoch):
		return kafka.Errorf(kafka.InvalidTxnState, "producer %d must first end its open transaction of epoch %d", e.id, e.epoch)
	}
	return nil
}

func (p *State) inTxn(e *entry) bool { return p.open.Start(e.id) >= 0 }

// CheckMarker validates m and reports whether it is a repeat that must not be written.
func (p *State) CheckMarker(m storage.Marker) (repeat bool, err error) {
	e := p.byID[m.ProducerID]
	switch {
	case m.ProducerID < 0 || m.ProducerEpoch < 0:
		return false, kafka.Errorf(kafka.InvalidRequest, "a marker needs a non-negative producer ID and epoch, got %d and %d", m.ProducerID, m.ProducerEpoch)
	case e == nil || !e.written():
		return false, nil
	case m.CoordinatorEpoch < e.coordinatorEpoch:
		return false, kafka.Errorf(kafka.TransactionCoordinatorFenced, "coordinator epoch %d for producer %d is older than %d",
			m.CoordinatorEpoch, e.id, e.coordinatorEpoch)
	case m.Force:
		return false, e.checkEpoch(m.ProducerEpoch)
	case m.ProducerEpoch < e.epoch:
		return true, nil
	case p.inTxn(e):
		return p.open.Start(e.id) >= m.Before || e.epoch > m.TxnEpoch, nil
	}
	return m.ProducerEpoch == e.epoch && (e.epoch > m.TxnEpoch || e.lastMarker >= m.Before), nil
}

// applyTxn is the part of Apply for transactional batches and markers.
func (p *State) applyTxn(e *entry, b record.Batch) (storage.AbortedTxn, bool) {
	if marker, ok := b.Marker(); ok {
		e.coordinatorEpoch, e.lastMarker, e.guard = marker.CoordinatorEpoch, b.BaseOffset(), 0
	}
	first := p.open.Start(e.id)
	txn, aborted := p.open.Apply(b)
	switch was, is := first >= 0, p.inTxn(e); {
	case is && !was:
		p.unlink(e)
	case was && !is:
		p.link(e)
		p.ending = append(p.ending, Range{first, b.NextOffset()})
	}
	if aborted {
		if p.aborts == (Range{}) {
			p.aborts.First = b.BaseOffset()
		}
		p.aborts.Next = b.NextOffset()
	}
	return txn, aborted
}

// Advance records that all batches below highWatermark are committed. It returns
// the first offset of the oldest transaction without a committed marker, or Stable.
func (p *State) Advance(highWatermark int64) (firstUnstable int64) {
	for len(p.ending) > 0 && p.ending[0].Next <= highWatermark {
		p.ending = p.ending[1:]
	}
	firstUnstable = p.open.oldest()
	for _, txn := range p.ending {
		firstUnstable = min(firstUnstable, txn.First)
	}
	return firstUnstable
}

// Reveal makes Advance treat the marker that ends at next as committed.
func (p *State) Reveal(next int64) {
	p.ending = slices.DeleteFunc(p.ending, func(txn Range) bool { return txn.Next == next })
}

// Aborts returns a range that contains the markers of all aborted transactions.
func (p *State) Aborts() Range { return p.aborts }

// LastBatches returns the base offsets of the batches that hold each producer's
// current epoch and sequence. Rebuilding the state needs their headers.
func (p *State) LastBatches() map[int64]bool {
	offsets := make(map[int64]bool, len(p.byID))
	for e := range p.entries() {
		if e.n > 0 {
			offsets[e.last().BaseOffset] = true
		} else {
			offsets[e.lastMarker] = true
		}
	}
	return offsets
}
