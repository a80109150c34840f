package producer

import (
	"slices"
	"sync"
	"sync/atomic"
)

const (
	EntryBytes      = 320     // estimated memory per producer, including its map entry
	MaxPerPartition = 1 << 16 // bounds the snapshot written for each segment
	sampleSize      = 8       // partitions examined per eviction
)

// Limiter bounds the number of producers across all partitions, since clients can invent
// producer IDs freely. It evicts the least recent writer of a partition that has at
// least the average number, so flooding one partition does not evict the producers of
// others. An evicted producer is treated as expired. Producers with an open transaction
// are never evicted; the transaction coordinator bounds their number.
//
// A Limiter is safe for concurrent use.
type Limiter struct {
	capacity int64

	n atomic.Int64 // producers in all states

	mu     sync.Mutex
	states []*State // non-empty states, indexed by State.slot
	cursor int
}

// NewLimiter returns a Limiter for budget bytes of producer state.
func NewLimiter(budget int64) *Limiter { return &Limiter{capacity: budget / EntryBytes} }

// Len returns the number of producers tracked across all partitions.
func (l *Limiter) Len() int64 { return l.n.Load() }

// added counts a new producer in p and evicts others if necessary. The caller holds
// p.mu.
func (l *Limiter) added(p *State) {
	if p.n.Add(1) == 1 {
		l.register(p)
	}
	n := l.n.Add(1)
	if p.n.Load() > MaxPerPartition {
		p.evictOldest()
		return
	}
	if n <= l.capacity {
		return
	}
	victim := l.pickVictim(p, n)
	if victim != p && victim != nil {
		if victim.mu.TryLock() { // blocking could deadlock with an eviction from p
			defer victim.mu.Unlock()
		} else {
			victim = nil
		}
	}
	if victim == nil && n > l.capacity+l.capacity/8 { // other partitions were repeatedly locked
		victim = p
	}
	for range 2 { // the second eviction catches up on skipped ones
		if victim != nil && l.n.Load() > l.capacity {
			victim.evictOldest()
		}
	}
}

// pickVictim returns p if it has at least the average share of n producers. Otherwise it
// returns the largest above-average state in a sample, or nil.
func (l *Limiter) pickVictim(p *State, n int64) (found *State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	share := n / int64(len(l.states))
	if p.n.Load()*int64(len(l.states)) >= n {
		return p
	}
	largest := max(share, 1)
	for range min(sampleSize, len(l.states)) {
		l.cursor = (l.cursor + 1) % len(l.states)
		if q := l.states[l.cursor]; q != p && q.n.Load() > largest {
			found, largest = q, q.n.Load()
		}
	}
	return found
}

// removed subtracts n producers of p.
func (l *Limiter) removed(p *State, n int64) {
	l.n.Add(-n)
	if p.n.Add(-n) == 0 {
		l.unregister(p)
	}
}

func (l *Limiter) register(p *State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.slot = len(l.states)
	l.states = append(l.states, p)
}

// unregister moves the last state into the slot of p.
func (l *Limiter) unregister(p *State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := len(l.states) - 1
	l.states[p.slot] = l.states[end]
	l.states[p.slot].slot = p.slot
	l.states = slices.Delete(l.states, end, end+1)
}
