package quota

import (
	"math/bits"
	"time"
)

const (
	// throttleWindow is the period over which throttle times are averaged. They
	// are sampled every throttleSampleSeconds.
	throttleWindow        = time.Minute
	throttleSampleSeconds = 5

	// sampleBatch is the number of accounts sampled per acquisition of the lock.
	sampleBatch = 1000
)

// throttleSample is a number of throttles and their total duration.
type throttleSample struct{ count, nanos int64 }

// throttleHistory holds the samples of one throttleWindow, oldest first.
type throttleHistory [throttleWindow/time.Second/throttleSampleSeconds + 1]throttleSample

// rates are per second, over RateWindow.
type rates struct{ units, requests, throttleSeconds float64 }

// rates returns the bucket's rates, given its current totals.
func (b *bucket) rates(t totals, now int64) rates {
	if b.stats == nil {
		return rates{}
	}
	r := b.stats.rates.rates(t.sampled(), now)
	return rates{units: r[0], requests: r[1], throttleSeconds: r[2] / 1e9}
}

func (t totals) sampled() windowCounts { return windowCounts{t.units, t.checks, t.nanos} }

// throttledShare returns the fraction of the samples in RateWindow that found a
// muted connection.
func (b *bucket) throttledShare() float64 {
	if b.stats == nil || b.stats.sampled == 0 {
		return 0
	}
	const mask = 1<<(RateWindow/time.Second) - 1
	return float64(bits.OnesCount16(b.stats.muted&mask)) / float64(bits.OnesCount16(b.stats.sampled&mask))
}

// isThrottled reports whether the bucket mutes a connection or throttled one within
// RateWindow.
func (b *bucket) isThrottled(now int64) bool {
	at, _, ok := b.lastThrottle()
	return b.mutedCount() > 0 || ok && now-at < toTicks(RateWindow)
}

// recentThrottles returns the throttles within throttleWindow, given the bucket's
// current totals.
func (b *bucket) recentThrottles(t totals) throttleSample {
	var oldest throttleSample
	if b.stats != nil && b.stats.throttles != nil {
		oldest = b.stats.throttles[0]
	}
	return throttleSample{t.throttled - oldest.count, t.nanos - oldest.nanos}
}

// sample adds a rate sample to every bucket in use, and a throttle sample if
// throttles is set.
func (e *Enforcer) sample(now int64, throttles bool) {
	for from, more := 0, true; more; from += sampleBatch {
		more = e.sampleFrom(from, now, throttles)
	}
}

func (e *Enforcer) sampleFrom(from int, now int64, throttles bool) (more bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.accounts.all
	for _, a := range all[min(from, len(all)):min(from+sampleBatch, len(all))] {
		for _, b := range a.buckets {
			if b != nil {
				b.sample(now, throttles && a.hasLabels())
			}
		}
	}
	return from+sampleBatch < len(all)
}

func (b *bucket) sample(now int64, throttles bool) {
	t := b.totals()
	if t.units == 0 {
		return
	}
	stats := b.ensureStats()
	if stats.rates == nil {
		stats.rates = newWindow(now)
	}
	stats.rates.add(t.sampled(), now)
	stats.sampled = stats.sampled<<1 | 1
	stats.muted = stats.muted<<1 | uint16(min(b.mutedCount(), 1))
	if throttles && t.throttled > 0 {
		if stats.throttles == nil {
			stats.throttles = &throttleHistory{}
		}
		push(stats.throttles[:], throttleSample{t.throttled, t.nanos})
	}
}
