package bucket

import (
	"math/bits"
	"time"
)

const (
	// ThrottleWindow is the period over which throttle times are averaged.
	ThrottleWindow = time.Minute
	// ThrottleSampleSeconds is the interval at which they are sampled.
	ThrottleSampleSeconds = 5
)

// ThrottleSample is a number of throttles and their total duration.
type ThrottleSample struct{ Count, Nanos int64 }

// throttleHistory holds the samples of one ThrottleWindow, oldest first.
type throttleHistory [ThrottleWindow/time.Second/ThrottleSampleSeconds + 1]ThrottleSample

// Rates are per second, over RateWindow.
type Rates struct{ Units, Requests, ThrottleSeconds float64 }

// Rates returns the bucket's rates, given its current totals.
func (b *Bucket) Rates(t Totals, now int64) Rates {
	if b.stats == nil {
		return Rates{}
	}
	r := b.stats.rates.Rates(t.sampled(), now)
	return Rates{Units: r[0], Requests: r[1], ThrottleSeconds: r[2] / 1e9}
}

func (t Totals) sampled() Counts { return Counts{t.Units, t.Checks, t.Nanos} }

// ThrottledShare returns the fraction of the samples in RateWindow that found a
// muted connection.
func (b *Bucket) ThrottledShare() float64 {
	if b.stats == nil || b.stats.sampled == 0 {
		return 0
	}
	const mask = 1<<(RateWindow/time.Second) - 1
	return float64(bits.OnesCount16(b.stats.muted&mask)) / float64(bits.OnesCount16(b.stats.sampled&mask))
}

// IsThrottled reports whether the bucket mutes a connection or throttled one within
// RateWindow.
func (b *Bucket) IsThrottled(now int64) bool {
	at, _, ok := b.LastThrottle()
	return b.MutedCount() > 0 || ok && Age(at, now) < RateWindow
}

// RecentThrottles returns the throttles within ThrottleWindow, given the bucket's
// current totals.
func (b *Bucket) RecentThrottles(t Totals) ThrottleSample {
	var oldest ThrottleSample
	if b.stats != nil && b.stats.throttles != nil {
		oldest = b.stats.throttles[0]
	}
	return ThrottleSample{t.Throttled - oldest.Count, t.Nanos - oldest.Nanos}
}

// Sample extends the history of rates, and that of throttles if throttles is set. Call it
// once per second.
func (b *Bucket) Sample(now int64, throttles bool) {
	t := b.Totals()
	if t.Units == 0 {
		return
	}
	stats := b.ensureStats()
	if stats.rates == nil {
		stats.rates = NewWindow(now)
	}
	stats.rates.Add(t.sampled(), now)
	stats.sampled = stats.sampled<<1 | 1
	stats.muted = stats.muted<<1 | uint16(min(b.MutedCount(), 1))
	if throttles && t.Throttled > 0 {
		if stats.throttles == nil {
			stats.throttles = &throttleHistory{}
		}
		push(stats.throttles[:], ThrottleSample{t.Throttled, t.Nanos})
	}
}
