package quota

import (
	"sync"
	"sync/atomic"
	"time"
)

// Throttling describes how much a client or a limit has been throttled. Time
// counts while at least one connection is muted.
type Throttling struct {
	ThrottledShare    float64    `json:"throttled_share"` // of RateWindow, from 0 to 1
	ThrottledSeconds  float64    `json:"throttled_seconds"`
	ThrottledRequests int64      `json:"throttled_requests"`
	LastThrottledAt   *time.Time `json:"last_throttled_at,omitempty"`
	MutedConnections  int64      `json:"muted_connections"`
}

// Traffic is the usage in one direction. Rates are per second, over RateWindow.
type Traffic struct {
	Bytes       int64   `json:"bytes"`
	Rate        float64 `json:"rate"`
	ExcessBytes int64   `json:"observed_excess_bytes"` // above a limit in observe mode
	ExcessRate  float64 `json:"observed_excess_rate"`
	Throttling
}

// traffic counts the usage of a client or a shared limit. It is safe for
// concurrent use.
type traffic struct {
	units, excess atomic.Int64

	mu          sync.Mutex
	muted       int64   // connections
	mutedSince  int64   // ticks: when muted last became positive
	mutedNanos  int64   // before mutedSince
	throttled   int64   // requests
	throttledAt int64   // ticks
	history     *window // nil until a sample finds traffic
}

// The positions of a traffic's counters in windowCounts.
const (
	unitsCount = iota
	excessCount
	mutedNanosCount
)

// allowed returns the units that were not counted as excess.
func (t *traffic) allowed() int64 { return t.units.Load() - t.excess.Load() }

// count adds units, of which excess were above an observed limit.
func (t *traffic) count(units, excess int) {
	t.units.Add(int64(units))
	if excess > 0 {
		t.excess.Add(int64(excess))
	}
}

func (t *traffic) beginMute(c clock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.throttled++
	t.throttledAt = c.ticks(time.Now())
	if t.muted++; t.muted == 1 {
		t.mutedSince = t.throttledAt
	}
}

// endMute reads the clock under the lock, so that the muted time never decreases.
func (t *traffic) endMute(c clock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.muted--; t.muted == 0 {
		t.mutedNanos += int64(toDuration(c.ticks(time.Now()) - t.mutedSince))
	}
}

func (t *traffic) throttledWithin(d time.Duration, now int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.muted > 0 || t.throttled > 0 && now-t.throttledAt < toTicks(d)
}

func (t *traffic) current(now int64) windowCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.currentLocked(now)
}

func (t *traffic) currentLocked(now int64) windowCounts {
	s := windowCounts{t.units.Load(), t.excess.Load(), t.mutedNanos}
	if t.muted > 0 {
		s[mutedNanosCount] += int64(toDuration(max(now-t.mutedSince, 0)))
	}
	return s
}

// sample extends the history. It is called once per second.
func (t *traffic) sample(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.currentLocked(now); s != (windowCounts{}) {
		t.ensureHistory(now).add(s, now)
	}
}

func (t *traffic) ensureHistory(now int64) *window {
	if t.history == nil {
		t.history = newWindow(now)
	}
	return t.history
}

// absorb adds the units of o to t. It adds o's history too, so that old traffic does
// not appear as a rate.
func (t *traffic) absorb(o *traffic, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	t.units.Add(o.units.Load())
	t.excess.Add(o.excess.Load())
	t.throttled += o.throttled
	if o.history != nil {
		t.ensureHistory(now).absorb(o.history, unitsCount, excessCount)
	}
}

func (t *traffic) status(c clock, now int64) Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := t.currentLocked(now)
	rates := t.history.rates(total, now)
	s := Traffic{
		Bytes: total[unitsCount], Rate: rates[unitsCount],
		ExcessBytes: total[excessCount], ExcessRate: rates[excessCount],
		Throttling: Throttling{
			ThrottledShare:    min(rates[mutedNanosCount]/1e9, 1),
			ThrottledSeconds:  float64(total[mutedNanosCount]) / 1e9,
			ThrottledRequests: t.throttled,
			MutedConnections:  t.muted,
		},
	}
	if t.throttled > 0 {
		s.LastThrottledAt = new(c.time(t.throttledAt))
	}
	return s
}

// add sums the counts and rates of two clients. Throttled times overlap and have no sum.
func (t *Traffic) add(o Traffic) {
	t.Bytes, t.Rate = t.Bytes+o.Bytes, t.Rate+o.Rate
	t.ExcessBytes, t.ExcessRate = t.ExcessBytes+o.ExcessBytes, t.ExcessRate+o.ExcessRate
	t.ThrottledRequests += o.ThrottledRequests
	t.MutedConnections += o.MutedConnections
}
