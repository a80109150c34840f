package usage

import (
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/bucket"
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

// Counter counts the usage of a client or a shared limit. It is safe for
// concurrent use.
type Counter struct {
	units, excess atomic.Int64

	mu          sync.Mutex
	muted       int64          // connections
	mutedSince  int64          // ticks: when muted last became positive
	mutedNanos  int64          // before mutedSince
	throttled   int64          // requests
	throttledAt int64          // ticks
	history     *bucket.Window // nil until a sample finds traffic
}

// The positions of a traffic's counters in Counts.
const (
	unitsCount = iota
	excessCount
	mutedNanosCount
)

// Allowed returns the units that were not counted as excess.
func (t *Counter) Allowed() int64 { return t.units.Load() - t.excess.Load() }

// Excess returns the units that were above an observed limit.
func (t *Counter) Excess() int64 { return t.excess.Load() }

// Count adds units, of which excess were above an observed limit.
func (t *Counter) Count(units, excess int) {
	t.units.Add(int64(units))
	if excess > 0 {
		t.excess.Add(int64(excess))
	}
}

// BeginMute counts a throttled request, and muted time until EndMute.
func (t *Counter) BeginMute(c bucket.Clock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.throttled++
	t.throttledAt = c.Ticks(time.Now())
	if t.muted++; t.muted == 1 {
		t.mutedSince = t.throttledAt
	}
}

// EndMute reads the clock under the lock, so that the muted time never decreases.
func (t *Counter) EndMute(c bucket.Clock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.muted--; t.muted == 0 {
		t.mutedNanos += int64(bucket.ToDuration(c.Ticks(time.Now()) - t.mutedSince))
	}
}

// ThrottledWithin reports whether a connection is muted or was throttled within d.
func (t *Counter) ThrottledWithin(d time.Duration, now int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.muted > 0 || t.throttled > 0 && bucket.Age(t.throttledAt, now) < d
}

func (t *Counter) current(now int64) bucket.Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.currentLocked(now)
}

func (t *Counter) currentLocked(now int64) bucket.Counts {
	s := bucket.Counts{t.units.Load(), t.excess.Load(), t.mutedNanos}
	if t.muted > 0 {
		s[mutedNanosCount] += int64(bucket.ToDuration(max(now-t.mutedSince, 0)))
	}
	return s
}

// Sample extends the history. It is called once per second.
func (t *Counter) Sample(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.currentLocked(now); s != (bucket.Counts{}) {
		t.ensureHistory(now).Add(s, now)
	}
}

func (t *Counter) ensureHistory(now int64) *bucket.Window {
	if t.history == nil {
		t.history = bucket.NewWindow(now)
	}
	return t.history
}

// absorb adds the units of o to t. It adds o's history too, so that old traffic does
// not appear as a rate.
func (t *Counter) absorb(o *Counter, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	t.units.Add(o.units.Load())
	t.excess.Add(o.excess.Load())
	t.throttled += o.throttled
	if o.history != nil {
		t.ensureHistory(now).Absorb(o.history, unitsCount, excessCount)
	}
}

// Status returns the counts and rates.
func (t *Counter) Status(c bucket.Clock, now int64) Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := t.currentLocked(now)
	rates := t.history.Rates(total, now)
	s := Traffic{
		Bytes: total[unitsCount], Rate: rates[unitsCount],
		ExcessBytes: total[excessCount], ExcessRate: rates[excessCount],
		ThrottledShare:    min(rates[mutedNanosCount]/1e9, 1),
		ThrottledSeconds:  float64(total[mutedNanosCount]) / 1e9,
		ThrottledRequests: t.throttled,
		MutedConnections:  t.muted,
	}
	if t.throttled > 0 {
		s.LastThrottledAt = new(c.Time(t.throttledAt))
	}
	return s
}

// Add sums the counts and rates of two clients. Throttled times overlap and have no sum.
func (t *Traffic) Add(o Traffic) {
	t.Bytes, t.Rate = t.Bytes+o.Bytes, t.Rate+o.Rate
	t.ExcessBytes, t.ExcessRate = t.ExcessBytes+o.ExcessBytes, t.ExcessRate+o.ExcessRate
	t.ThrottledRequests += o.ThrottledRequests
	t.MutedConnections += o.MutedConnections
}

// Overlap combines the throttled times of two clients or limits, of which the longer stands
// for both. It leaves the counts to Add.
func (t *Throttling) Overlap(o Throttling) {
	t.ThrottledShare = max(t.ThrottledShare, o.ThrottledShare)
	t.ThrottledSeconds = max(t.ThrottledSeconds, o.ThrottledSeconds)
	if at := o.LastThrottledAt; at != nil && (t.LastThrottledAt == nil || at.After(*t.LastThrottledAt)) {
		t.LastThrottledAt = at
	}
}
