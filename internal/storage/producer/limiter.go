package producer

import (
	"slices"
	"sync"
	"sync/atomic"
)

const (
	EntryBytes      = 320     // what is kept of a producer, with its place among the others
	MaxPerPartition = 1 << 16 // producers that one log remembers: each segment's snapshot names them
	sampleSize      = 8       // at other logs, for one that remembers more than its share
)

// census keeps the producers that all logs remember at a bound: ids cost whoever
// makes them up nothing. Beyond it those that were silent for longest are
// forgotten: of the log that a new one came to if it has more than its share, else
// of another that has. So who fills a log with producers loses those, not other
// people's.
type Limiter struct {
	capacity int64

	n atomic.Int64 // producers of all logs

	mu     sync.Mutex
	states []*State // that remember any; each knows its place
	cursor int
}

// NewLimiter returns a Limiter for budget bytes of producer state.
func NewLimiter(budget int64) *Limiter { return &Limiter{capacity: budget / EntryBytes} }

// Len returns the number of producers tracked across all partitions.
func (l *Limiter) Len() int64 { return l.n.Load() }

// join counts a producer that p begins to remember, and has others forgotten for
// it. The lock of p's log is held.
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
		if victim.mu.TryLock() { // never waited for: it may want ours
			defer victim.mu.Unlock()
		} else {
			victim = nil
		}
	}
	if victim == nil && n > l.capacity+l.capacity/8 { // the others were busy again and again
		victim = p
	}
	for range 2 { // one for this, and one that could not be forgotten before
		if victim != nil && l.n.Load() > l.capacity {
			victim.evictOldest()
		}
	}
}

// larger gives a log that remembers no less than its share of n: p, or the largest
// of some others that have more; nil when none of them has.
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

// left counts some that p remembers no more.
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

// leave puts the last in the place of one that goes.
func (l *Limiter) unregister(p *State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := len(l.states) - 1
	l.states[p.slot] = l.states[end]
	l.states[p.slot].slot = p.slot
	l.states = slices.Delete(l.states, end, end+1)
}
