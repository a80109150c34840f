package producer

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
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
	id          int64
	epoch       int16
	resuming    bool  // see checkResume
	resumeEpoch int16 // that of firstSequence while resuming
	n           int   // batches in use
	batches     [RetainedBatches]Batch
	lastSeen    int64 // time of the last write or, if that is unknown, of loading; Unix ms

	lastWrite        int64            // MaxTimestamp of the last batch or marker
	lastMarker       int64            // offset, or -1
	coordinatorEpoch int32            // of the last marker, or -1
	firstSequence    int32            // expected while n is 0, or while resuming
	guard            storage.TxnGuard // the valid guard, or 0

	// List of eviction candidates, ordered by last write. It excludes producers
	// with an open transaction.
	older, newer *entry
}

// written reports whether the producer is in the log, and does not just hold a guard.
func (p *entry) written() bool { return p.n > 0 || p.lastMarker >= 0 }

// last returns the newest batch. If there is none, its last sequence and offset are -1.
func (p *entry) last() Batch {
	if p.n == 0 {
		return Batch{LastSequence: -1, BaseOffset: -1}
	}
	return p.batches[p.n-1]
}

func (p *entry) lastOffset() int64 { return max(p.last().NextOffset-1, p.lastMarker) }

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

	open      OpenTxns
	ending    []Range // transactions whose marker is not committed yet, in marker order
	aborts    Range
	lastGuard storage.TxnGuard
	lostAt    int64  // see AllowResume; 0 if nothing was lost
	changes   uint64 // see Changes

	limiter *Limiter
	holding atomic.Pointer[tenant.Holding]
	mu      *sync.Mutex  // the owner's lock; guards all writes except those of slot
	n       atomic.Int64 // len(byID)
	slot    int          // index in Limiter.states, guarded by Limiter.mu
}

// NewState returns an empty State that counts against limiter. The caller must hold
// mu for every method call; the limiter takes it to evict producers.
func NewState(limiter *Limiter, mu *sync.Mutex) *State {
	return &State{byID: map[int64]*entry{}, limiter: limiter, mu: mu}
}

// SetHolding moves the producers, present and future, to a topic's account. h may be nil.
func (p *State) SetHolding(h *tenant.Holding) {
	if old := p.holding.Swap(h); old != h {
		old.Add(tenant.Producers, -p.n.Load())
		h.Add(tenant.Producers, p.n.Load())
	}
}

// Check validates the producer epoch, sequence and transaction of b. For a retry it
// returns the original batch. An unknown producer may start at any sequence, unless
// o.FromZero is set. So may one that Resumes.
func (p *State) Check(b record.Batch, o storage.AppendOptions) (dup Batch, isDup bool, err error) {
	e := p.byID[b.ProducerID()]
	if o.FromZero && e != nil && !e.written() && b.BaseSequence() != 0 {
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d starts with sequence %d, expected 0", e.id, b.BaseSequence())
	}
	switch {
	case p.Resumes(b):
		err = e.checkResume(b)
	case e != nil && (e.written() || b.Transactional()):
		dup, isDup, err = e.checkSequence(b)
		if !isDup && err == nil && p.mayResume(e, b) {
			err = e.checkResume(b) // it skips nothing, so later batches must not either
		}
	}
	if isDup || err != nil {
		return dup, isDup, err
	}
	return dup, false, p.checkTxn(e, b, o.Guard)
}

// LacksStart reports whether b would be its producer's first batch in the log, although its
// sequence shows that the producer has sent earlier ones.
func (p *State) LacksStart(b record.Batch) bool {
	if b.ProducerID() < 0 || b.BaseSequence() <= 0 {
		return false
	}
	e := p.byID[b.ProducerID()]
	return e == nil || !e.written()
}

func (p *entry) checkEpoch(epoch int16) error {
	if epoch < p.epoch {
		return kafka.Errorf(kafka.InvalidProducerEpoch, "epoch %d of producer %d is older than %d", epoch, p.id, p.epoch)
	}
	return nil
}

func (p *entry) checkSequence(b record.Batch) (dup Batch, isDup bool, err error) {
	epoch, first := b.ProducerEpoch(), b.BaseSequence()
	switch {
	case epoch != p.epoch && !p.written():
		return dup, false, nil
	case epoch > p.epoch && first != 0:
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d starts epoch %d with sequence %d, expected 0", p.id, epoch, first)
	case epoch != p.epoch:
		return dup, false, p.checkEpoch(epoch)
	}
	want := p.firstSequence
	for _, q := range p.batches[:p.n] {
		if q.FirstSequence == first && q.LastSequence == b.LastSequence() {
			return q, true, nil
		}
		want = nextSequence(q.LastSequence)
	}
	if first != want {
		return dup, false, kafka.Errorf(kafka.OutOfOrderSequenceNumber, "producer %d sent sequence %d, expected %d", p.id, first, want)
	}
	return dup, false, nil
}

// nextSequence returns s+1, wrapping to 0 after 2^31-1.
func nextSequence(s int32) int32 { return int32((int64(s) + 1) & 0x7fffffff) }

// Apply records a stored batch, whose offsets must be assigned. Expiration counts from
// now, in Unix ms, because record timestamps can have any age.
//
// A control batch must be whole. If it aborts a transaction, Apply returns that and true.
func (p *State) Apply(b record.Batch, now int64) (storage.AbortedTxn, bool) {
	if b.ProducerID() < 0 {
		return storage.AbortedTxn{}, false
	}
	e := p.touch(b.ProducerID(), now)
	if e.epoch != b.ProducerEpoch() {
		e.epoch, e.n = b.ProducerEpoch(), 0
		clear(e.batches[:])
	}
	e.lastWrite, e.firstSequence = b.MaxTimestamp(), 0
	e.resuming = false
	if !b.Control() {
		e.push(Batch{b.BaseSequence(), b.LastSequence(), b.BaseOffset(), b.NextOffset(), b.MaxTimestamp()})
	}
	if b.Transactional() {
		return p.applyTxn(e, b)
	}
	return storage.AbortedTxn{}, false
}

// touch finds or creates the entry of a producer and makes it the last to be evicted.
func (p *State) touch(id, now int64) *entry {
	e := p.byID[id]
	switch {
	case e == nil:
		e = &entry{id: id, epoch: -1, lastMarker: -1, coordinatorEpoch: -1}
		p.link(e)
		p.insert(e)
	case !p.inTxn(e):
		p.unlink(e)
		p.link(e)
	}
	e.lastSeen = now
	p.changes++
	return e
}

// entries yields the producers that have written: the eviction candidates in
// order, then those with an open transaction.
func (p *State) entries() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for e := p.oldest; e != nil; e = e.newer {
			if e.written() && !yield(e) {
				return
			}
		}
		for _, id := range slices.Sorted(maps.Keys(p.open.byProducer)) {
			if !yield(p.byID[id]) {
				return
			}
		}
	}
}

// insert adds e, which must be the newest writer or in a transaction, so that it is not
// evicted itself.
func (p *State) insert(e *entry) {
	p.byID[e.id] = e
	p.changes++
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
	p.changes++
	p.limiter.removed(p, 1)
}

// Clear removes all producers and releases their share of the Limiter.
func (p *State) Clear() {
	if n := int64(len(p.byID)); n > 0 {
		clear(p.byID)
		p.oldest, p.newest, p.open = nil, nil, OpenTxns{}
		p.limiter.removed(p, n)
	}
}

// Restore loads a snapshot at time now, in Unix ms. If it exceeds the limits, the most
// recent writers are kept. A corrupt snapshot changes nothing.
func (p *State) Restore(snapshot []byte, now int64) error {
	s, err := decodeSnapshot(snapshot)
	if err != nil {
		return err
	}
	p.aborts = s.aborts
	slices.SortFunc(s.producers, func(a, b savedEntry) int { return cmp.Compare(a.lastOffset(), b.lastOffset()) })
	lastSeen := map[int64]int64{}
	for _, e := range s.producers {
		if !e.written() {
			lastSeen[e.id] = e.lastWrite
		}
	}
	for _, e := range s.producers {
		if p.byID[e.id] != nil || !e.written() {
			continue
		}
		e.lastSeen = cmp.Or(lastSeen[e.id], now)
		if e.txnStart >= 0 {
			p.open.begin(e.id, e.txnStart)
		} else {
			p.link(e.entry)
		}
		p.insert(e.entry)
	}
	return nil
}

// Expire removes the producers that have been idle for longer than age and have no
// open transaction.
func (p *State) Expire(now time.Time, age time.Duration) {
	limit := now.Add(-age).UnixMilli()
	for p.oldest != nil && p.oldest.lastSeen < limit {
		p.evict(p.oldest)
	}
}

// DropExpired removes the producers that a later state of the same log no longer has, except
// those with an open transaction.
func (p *State) DropExpired(later *State) {
	for id, e := range p.byID {
		if later.byID[id] == nil && !p.inTxn(e) {
			p.evict(e)
		}
	}
}

// List returns the producers, sorted by ID.
func (p *State) List() []storage.Producer {
	list := make([]storage.Producer, 0, len(p.byID))
	for e := range p.entries() {
		list = append(list, storage.Producer{
			ID: e.id, Epoch: e.epoch, LastSequence: e.last().LastSequence, LastWrite: e.lastWrite,
			CoordinatorEpoch: e.coordinatorEpoch, TxnStart: p.open.Start(e.id),
		})
	}
	slices.SortFunc(list, func(a, b storage.Producer) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
