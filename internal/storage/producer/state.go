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

// RetainedBatches is the number of batches kept per producer to detect retries. It
// equals the maximum number of in-flight requests.
const RetainedBatches = 5

// Batch describes a stored batch of an idempotent producer.
type Batch struct {
	FirstSequence, LastSequence int32
	BaseOffset, NextOffset      int64
	Timestamp                   int64 // MaxTimestamp, Unix ms
}

// entry is the state of one producer ID.
type entry struct {
	id       int64
	epoch    int16
	n        int // batches in use
	batches  [RetainedBatches]Batch
	lastSeen int64 // time of the last write or of loading, Unix ms

	older, newer *entry // list ordered by last write
}

// last returns the newest batch. There must be one.
func (p *entry) last() Batch { return p.batches[p.n-1] }

func (p *entry) push(q Batch) {
	if p.n == RetainedBatches {
		copy(p.batches[:], p.batches[1:])
		p.n--
	}
	p.batches[p.n] = q
	p.n++
}

// State is the producer state of one partition. Call Check before writing a batch and
// Apply afterwards.
type State struct {
	byID           map[int64]*entry
	oldest, newest *entry // ends of the list ordered by last write

	limiter *Limiter
	mu      *sync.Mutex  // the owner's lock; guards all fields except n and slot
	n       atomic.Int64 // len(byID)
	slot    int          // index in Limiter.states, guarded by Limiter.mu
}

// NewState returns an empty State that counts against limiter. The caller must hold
// mu for every method call; the limiter takes it to evict producers.
func NewState(limiter *Limiter, mu *sync.Mutex) *State {
	return &State{byID: map[int64]*entry{}, limiter: limiter, mu: mu}
}

// Check validates the producer epoch and sequence of b. For a retry it returns the
// original batch. An unknown producer may start at any sequence.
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
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d starts epoch %d with sequence %d, expected 0", b.ProducerID(), epoch, first)
	}
	for _, q := range e.batches[:e.n] {
		if q.FirstSequence == first && q.LastSequence == b.LastSequence() {
			return q, true, nil
		}
	}
	if want := nextSequence(e.last().LastSequence); first != want {
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d sent sequence %d, expected %d", b.ProducerID(), first, want)
	}
	return dup, false, nil
}

// nextSequence returns s+1, wrapping to 0 after 2^31-1.
func nextSequence(s int32) int32 { return int32((int64(s) + 1) & 0x7fffffff) }

// Apply records a stored batch, whose offsets must be assigned. Expiration counts from
// now, in Unix ms, because record timestamps can have any age.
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

// insert adds e, which must already be linked so that it is not evicted itself.
func (p *State) insert(e *entry) {
	p.byID[e.id] = e
	p.limiter.added(p)
}

// link appends e as the most recent writer.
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

// evictOldest evicts the least recent writer, unless it is the only one.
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

// Clear removes all producers and releases their share of the Limiter.
func (p *State) Clear() {
	if n := int64(len(p.byID)); n > 0 {
		clear(p.byID)
		p.oldest, p.newest = nil, nil
		p.limiter.removed(p, n)
	}
}

// Restore loads a snapshot at time now, in Unix ms. If it exceeds the limits, the most
// recent writers are kept. A corrupt snapshot changes nothing.
func (p *State) Restore(snapshot []byte, now int64) error {
	list, err := decodeSnapshot(snapshot, now)
	if err != nil {
		return err
	}
	slices.SortFunc(list, func(a, b *entry) int { return cmp.Compare(a.last().NextOffset, b.last().NextOffset) })
	for _, e := range list[max(len(list)-MaxPerPartition, 0):] {
		if p.byID[e.id] == nil { // ignore duplicate IDs
			p.link(e)
			p.insert(e)
		}
	}
	return nil
}

// Expire removes the producers that have been idle for longer than age.
func (p *State) Expire(now time.Time, age time.Duration) {
	limit := now.Add(-age).UnixMilli()
	for p.oldest != nil && p.oldest.lastSeen < limit {
		p.evict(p.oldest)
	}
}

// List returns the producers, sorted by ID.
func (p *State) List() []storage.Producer {
	list := make([]storage.Producer, 0, len(p.byID))
	for id, e := range p.byID {
		last := e.last()
		list = append(list, storage.Producer{ID: id, Epoch: e.epoch, LastSequence: last.LastSequence, LastWrite: last.Timestamp})
	}
	slices.SortFunc(list, func(a, b storage.Producer) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
