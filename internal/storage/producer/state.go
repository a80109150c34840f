package producer

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// remembered is how many batches of a producer are known again: as many as a
// producer may have in flight.
const RetainedBatches = 5

// Batch describes a stored batch of an idempotent producer.
type Batch struct {
	FirstSequence, LastSequence int32
	BaseOffset, NextOffset      int64
	Timestamp                   int64 // MaxTimestamp, Unix ms
}

// producer is what a log knows of one producer id (KIP-98, KIP-360).
type entry struct {
	id       int64
	epoch    int16
	n        int // of batches
	batches  [RetainedBatches]Batch
	lastSeen int64 // when it last wrote, or when the log was opened, ms

	older, newer *entry // in the order in which they wrote last
}

// last is the newest batch; n is above zero.
func (p *entry) last() Batch { return p.batches[p.n-1] }

func (p *entry) push(q Batch) {
	if p.n == RetainedBatches {
		copy(p.batches[:], p.batches[1:])
		p.n--
	}
	p.batches[p.n] = q
	p.n++
}

// producers is the producer state of one log: a batch is judged, written, and
// then taken.
type State struct {
	byID           map[int64]*entry
	oldest, newest *entry // who has been silent for longest, and who wrote last

	limiter *Limiter
	mu      *sync.Mutex  // the log's, under which all but n and place is
	n       atomic.Int64 // len(byID)
	slot    int          // in the census, under its lock
}

// NewState returns an empty State that counts against limiter. The caller must hold
// mu for every method call; the limiter takes it to evict producers.
func NewState(limiter *Limiter, mu *sync.Mutex) *State {
	return &State{byID: map[int64]*entry{}, limiter: limiter, mu: mu}
}

// judge says whether a batch may be appended: a duplicate is given with the
// place of the first one.
func (p *State) Check(b record.Batch) (dup Batch, isDup bool, err error) {
	if b.Transactional() {
		return dup, false, kafka.Errorf(kafka.InvalidTxnState, "producer %d has no transaction open on this partition", b.ProducerID())
	}
	e := p.byID[b.ProducerID()]
	if b.ProducerID() < 0 || e == nil {
		return dup, false, nil
	}
	epoch, first := b.ProducerEpoch(), b.BaseSequence()
	switch {
	case epoch < e.epoch:
		return dup, false, kafka.Errorf(kafka.InvalidProducerEpoch, "epoch %d of producer %d is older than %d", epoch, b.ProducerID(), e.epoch)
	case epoch > e.epoch && first == 0:
		return dup, false, nil
	case epoch > e.epoch:
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d begins epoch %d with sequence %d, not 0", b.ProducerID(), epoch, first)
	}
	for _, q := range e.batches[:e.n] {
		if q.FirstSequence == first && q.LastSequence == b.LastSequence() {
			return q, true, nil
		}
	}
	if want := nextSequence(e.last().LastSequence); first != want {
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d sent sequence %d, %d is next", b.ProducerID(), first, want)
	}
	return dup, false, nil
}

// following is the sequence after s; they wrap to 0 after 2^31-1.
func nextSequence(s int32) int32 { return int32((int64(s) + 1) & 0x7fffffff) }

// take notes a batch that is in the log, stamped. now is in ms: the records'
// own timestamps may be of any age and do not say that a producer is silent.
func (p *State) Apply(b record.Batch, now int64) {
	if b.ProducerID() < 0 {
		return
	}
	e := p.byID[b.ProducerID()]
	isNew := e == nil
	if isNew {
		e = &entry{id: b.ProducerID()}
	} else {
		p.unlink(e)
	}
	if e.epoch != b.ProducerEpoch() {
		e.epoch, e.n = b.ProducerEpoch(), 0
	}
	e.lastSeen = now
	e.push(Batch{b.BaseSequence(), b.LastSequence(), b.BaseOffset(), b.NextOffset(), b.MaxTimestamp()})
	p.link(e)
	if isNew {
		p.insert(e)
	}
}

// enter notes a producer that is linked already: it is the last to be forgotten for
// its own coming.
func (p *State) insert(e *entry) {
	p.byID[e.id] = e
	p.limiter.added(p)
}

// link puts known at the end, behind all who wrote earlier.
func (p *State) link(e *entry) {
	e.older, e.newer = p.newest, nil
	if p.newest == nil {
		p.oldest = e
	} else {
		p.newest.newer = e
	}
	p.newest = e
}

func (p *State) unlink(e *entry) {
	if e.older == nil {
		p.oldest = e.newer
	} else {
		e.older.newer = e.newer
	}
	if e.newer == nil {
		p.newest = e.older
	} else {
		e.newer.older = e.older
	}
	e.older, e.newer = nil, nil
}

// forgetOldest forgets who has been silent for longest, but nobody who is alone.
func (p *State) evictOldest() {
	if p.oldest != p.newest {
		p.evict(p.oldest)
	}
}

func (p *State) evict(e *entry) {
	p.unlink(e)
	delete(p.byID, e.id)
	p.limiter.removed(p, 1)
}

// clear forgets all of them.
func (p *State) Clear() {
	if n := int64(len(p.byID)); n > 0 {
		clear(p.byID)
		p.oldest, p.newest = nil, nil
		p.limiter.removed(p, n)
	}
}

// restore takes what a snapshot says, as far as there is room: those who wrote last
// stay.
func (p *State) Restore(snapshot []byte, now int64) error {
	list, err := decodeSnapshot(snapshot, now)
	if err != nil {
		return err
	}
	slices.SortFunc(list, func(a, b *entry) int { return cmp.Compare(a.last().NextOffset, b.last().NextOffset) })
	for _, e := range list[max(len(list)-MaxPerPartition, 0):] {
		if p.byID[e.id] == nil { // a snapshot of ours names nobody twice
			p.link(e)
			p.insert(e)
		}
	}
	return nil
}

// expire forgets the producers that were silent for longer than age.
func (p *State) Expire(now time.Time, age time.Duration) {
	limit := now.Add(-age).UnixMilli()
	for p.oldest != nil && p.oldest.lastSeen < limit {
		p.evict(p.oldest)
	}
}

// list is what is known of each producer, in order of the ids.
func (p *State) List() []storage.Producer {
	list := make([]storage.Producer, 0, len(p.byID))
	for id, e := range p.byID {
		last := e.last()
		list = append(list, storage.Producer{ID: id, Epoch: e.epoch, LastSequence: last.LastSequence, LastWrite: last.Timestamp})
	}
	slices.SortFunc(list, func(a, b storage.Producer) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
