package producer

import (
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// AllowResume notes that the log may have lost acknowledged batches at offset. An idempotent
// producer that has not written since may then skip the sequences of those batches, once.
func (p *State) AllowResume(offset int64) { p.lostAt = max(p.lostAt, offset) }

// mayResume reports whether b's producer e, which may be nil, has not written since a loss.
// A transactional producer never resumes, because its transaction would commit in part.
func (p *State) mayResume(e *entry, b record.Batch) bool {
	return e != nil && e.n > 0 && e.lastOffset() < p.lostAt && !b.Transactional()
}

// Resumes reports whether b follows lost batches of its producer, in the same epoch or a later one.
func (p *State) Resumes(b record.Batch) bool {
	if p.lostAt == 0 {
		return false
	}
	e := p.byID[b.ProducerID()]
	if !p.mayResume(e, b) {
		return false
	}
	if b.ProducerEpoch() != e.epoch {
		return b.ProducerEpoch() > e.epoch && b.BaseSequence() > 0
	}
	// A batch that is not ahead is a retry, even if it is too old to be recognized.
	return isAfter(b.BaseSequence(), nextSequence(e.last().LastSequence))
}

// isAfter reports whether sequence a follows b by less than half of all sequences.
func isAfter(a, b int32) bool {
	distance := (a - b) & 0x7fffffff
	return distance > 0 && distance < 1<<30
}

// checkResume admits only the earliest batch that the producer has sent since the load. If the
// log rejects that one, for example on a full disk, the next in flight must not overtake it: its
// retry would then be rejected, and clients take that for a duplicate or a fatal error.
func (p *entry) checkResume(b record.Batch) error {
	epoch, first := b.ProducerEpoch(), b.BaseSequence()
	sameEpoch := p.resuming && epoch == p.resumeEpoch
	if sameEpoch && isAfter(first, p.firstSequence) {
		return kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d sent sequence %d, expected %d",
			p.id, first, p.firstSequence)
	}
	if p.resuming && epoch < p.resumeEpoch {
		return kafka.Errorf(kafka.InvalidProducerEpoch, "epoch %d of producer %d is older than %d", epoch, p.id, p.resumeEpoch)
	}
	p.resuming = true
	p.resumeEpoch = epoch
	p.firstSequence = first
	return nil
}
