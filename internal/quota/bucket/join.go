package bucket

import (
	"container/list"
	"sync"
	"time"
)

// MaxJoin is the number of new connections served during one debt before
// further ones are held.
const MaxJoin = 16

// Join calls start if a new connection must wait before a request of size units, and
// queues the mute that start has begun. size is 0 if it is unknown. With a maxWait below
// MaxDebt, the connection waits no longer than that and does not queue. With spareSmall, a
// small request may pass; see join_small.go.
func (b *Bucket) Join(size int, spareSmall bool, maxWait, at int64, start func(Throttle) *Mute) {
	queues := &b.meter.holds
	queues.mu.Lock()
	defer queues.mu.Unlock()
	lim, debt, queued := b.limit.Load(), b.zeroAt.Load()-at, queues.byBucket[b] != nil
	if lim.isUnlimited() || !queued && debt < Millisecond {
		b.joined.Store(0)
		return
	}
	if !queued && b.joined.Add(1) <= MaxJoin {
		return
	}
	if spareSmall && lim.admitSmall(size, at) {
		return
	}
	m := start(Throttle{bucket: b, limit: lim, paidAt: at + min(max(debt, 0), maxWait), at: at})
	if maxWait == MaxDebt {
		queues.push(m, b.SizeOrAverage(size), at)
	}
}

// SizeOrAverage returns size, or the units of the average charge if size is 0.
func (b *Bucket) SizeOrAverage(size int) int {
	if size > 0 {
		return size
	}
	t := b.Totals()
	return int(t.Units / max(t.Checks, 1))
}

// holdQueues has a queue for each bucket with connections held by Join.
type holdQueues struct {
	mu       sync.Mutex // also guards every holdQueue
	byBucket map[*Bucket]*holdQueue
}

// holdQueue reserves nothing in its bucket, so a connection that gives up does
// not delay those behind it.
type holdQueue struct {
	mutes list.List // of *Mute, oldest first
	size  int       // of all queued requests

	released     *Mute // of the previous connection
	releasedAt   int64 // ticks: when it was released
	releasedSize int   // of its request; 0 before the first release

	// See join_overtake.go.
	arrivals        uint64 // numbers the connections
	newestOvertaker uint64
	overtakesPaidAt int64 // ticks
}

// holdEntry is a connection's place in a holdQueue.
type holdEntry struct {
	element *list.Element
	size    int
	ahead   int // the size of the requests before it, when it arrived
	// perUnit is that of the highest rate since it arrived. As with any mute,
	// lowering the quota does not extend the wait.
	perUnit float64

	// See join_overtake.go. holdQueues.mu guards these.
	since       int64 // ticks
	mayOvertake bool
	notBefore   int64 // ticks: when the debts of its other limits are paid
	overtakes   bool  // it is released when its connection next asks
}

func (e *holdEntry) cost(size int) int64 {
	return int64(min(float64(size)*e.perUnit, float64(MaxDebt)))
}

// push queues m. The caller holds mu.
func (h *holdQueues) push(m *Mute, size int, now int64) {
	q := h.byBucket[m.bucket]
	if q == nil {
		q = &holdQueue{}
		h.byBucket[m.bucket] = q
	}
	m.held = &holdEntry{element: q.mutes.PushBack(m), size: size, ahead: q.size + q.releasedSize, perUnit: m.limit.perUnit}
	q.size += size
	q.arrivals++
	m.queue = q
	m.number = q.arrivals
	m.held.since = now
}

// remaining returns how many ticks m still waits. A result of 0 or less counts
// as its release. Behind the head of the queue the result is an estimate; m is
// woken when it reaches the head.
func (h *holdQueues) remaining(m *Mute, now int64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	q, wait := h.byBucket[m.bucket], m.until-now
	if m.held.overtakes {
		m.until = min(m.until, now)
		m.hadTurn = true
		h.removeLocked(m)
		return 0
	}
	if q.mutes.Front() != m.held.element {
		return max(wait+m.held.cost(m.held.ahead), Second)
	}
	if q.releasedSize > 0 {
		// Wait until the previous request is paid for. It may never have arrived,
		// so wait no longer than it takes to fill the bucket.
		untilFull := max(m.bucket.zeroAt.Load()-q.releasedAt, 0) + m.limit.burst
		if gap := min(m.held.cost(q.releasedSize), untilFull); gap >= Millisecond {
			wait = max(wait, q.releasedAt+gap-now)
		}
	}
	if wait <= 0 {
		// Timers fire late. Backdate the release as far as the bucket has tokens, or
		// the delays would add up and lower the rate.
		late := min(-wait, max(now-m.bucket.zeroAt.Load(), 0), m.limit.burst)
		q.releasedAt, q.releasedSize = now-late, m.held.size
		q.released = m
		m.hadTurn = true
		h.removeLocked(m)
	}
	return wait
}

// PassTurn reports that the request for which Join held the connection will not be charged. The next
// one need not leave a gap for it, and others may overtake. It may follow Done.
func (m *Mute) PassTurn(now time.Time) {
	h := &m.bucket.meter.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	q := h.byBucket[m.bucket]
	if q == nil {
		return
	}
	if q.released == m {
		q.releasedSize = 0
		q.mutes.Front().Value.(*Mute).wake()
	}
	at := m.bucket.meter.clock.Ticks(now)
	if m.hadTurn {
		q.releaseOverdue(m.bucket, at)
	}
	q.releaseNewest(m.bucket, at)
}

func (h *holdQueues) remove(m *Mute) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeLocked(m)
}

func (h *holdQueues) removeLocked(m *Mute) {
	q := h.byBucket[m.bucket]
	q.mutes.Remove(m.held.element)
	q.size -= m.held.size
	m.held = nil
	if head := q.mutes.Front(); head != nil {
		head.Value.(*Mute).wake()
	} else {
		delete(h.byBucket, m.bucket)
	}
}
