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
	muted       int64           // connections
	mutedSince  int64           // ticks: when muted last became positive
	mutedNanos  int64           // before mutedSince
	throttled   int64           // requests
	throttledAt int64           // ticks
	history     *trafficHistory // nil until a sample finds traffic
}

// trafficSample is the cumulative counts at one time, in ticks.
type trafficSample struct{ at, units, excess, mutedNanos int64 }

// trafficHistory holds the samples of one RateWindow, oldest first.
type trafficHistory [RateWindow/time.Second + 1]trafficSample

func (s *trafficSample) add(o trafficSample) {
	s.units, s.excess, s.mutedNanos = s.units+o.units, s.excess+o.excess, s.mutedNanos+o.mutedNanos
}

func (s trafficSample) minus(o trafficSample) trafficSample {
	return trafficSample{s.at - o.at, s.units - o.units, s.excess - o.excess, s.mutedNanos - o.mutedNanos}
}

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
		t.mutedNanos += (c.ticks(time.Now()) - t.mutedSince) >> tickShift
	}
}

func (t *traffic) throttledWithin(d time.Duration, now int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.muted > 0 || t.throttled > 0 && now-t.throttledAt < int64(d)<<tickShift
}

func (t *traffic) current(now int64) trafficSample {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.currentLocked(now)
}

func (t *traffic) currentLocked(now int64) trafficSample {
	s := trafficSample{now, t.units.Load(), t.excess.Load(), t.mutedNanos}
	if t.muted > 0 {
		s.mutedNanos += max(now-t.mutedSince, 0) >> tickShift
	}
	return s
}

// sample extends the history. It is called once per second.
func (t *traffic) sample(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.currentLocked(now); s != (trafficSample{at: now}) {
		push(t.ensureHistory(now)[:], s)
	}
}

func (t *traffic) ensureHistory(now int64) *trafficHistory {
	if t.history == nil {
		t.history = &trafficHistory{}
		for i := range t.history {
			t.history[i].at = now - secTicks // the traffic began within the last second
		}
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
	if o.history == nil {
		return
	}
	history := t.ensureHistory(now)
	for i, s := range o.history {
		history[i].add(trafficSample{units: s.units, excess: s.excess})
	}
}

func (t *traffic) status(c clock, now int64) Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := t.currentLocked(now)
	s := Traffic{Bytes: total.units, ExcessBytes: total.excess}
	s.ThrottledSeconds, s.ThrottledRequests, s.MutedConnections = float64(total.mutedNanos)/1e9, t.throttled, t.muted
	if t.throttled > 0 {
		s.LastThrottledAt = new(c.time(t.throttledAt))
	}
	if t.history != nil && now-t.history[0].at > 0 {
		window := total.minus(t.history[0])
		span := toSeconds(window.at)
		s.Rate, s.ExcessRate = float64(window.units)/span, float64(window.excess)/span
		s.ThrottledShare = min(float64(window.mutedNanos)/1e9/span, 1)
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
