package quota

import (
	"math/bits"
	"time"
)

const (
	// RateWindow is the period over which rates are measured, as in Kafka.
	RateWindow = 11 * time.Second
	// throttleWindow is the period over which throttle times are averaged. They
	// are sampled every throttleSampleSeconds.
	throttleWindow        = time.Minute
	throttleSampleSeconds = 5

	// sampleBatch is the number of accounts sampled per acquisition of the lock.
	sampleBatch = 1000
)

// rateSample is a bucket's counters at one time, in ticks.
type rateSample struct{ at, units, checks, nanos int64 }

// throttleSample is a number of throttles and their total duration.
type throttleSample struct{ count, nanos int64 }

// The histories hold the samples of one window, oldest first. Entries from
// before the first sample have zero counts.
type (
	rateHistory     [RateWindow/time.Second + 1]rateSample
	throttleHistory [throttleWindow/time.Second/throttleSampleSeconds + 1]throttleSample
)

func push[T any](history []T, newest T) {
	history[copy(history, history[1:])] = newest
}

// rates are per second, over RateWindow.
type rates struct{ units, requests, throttleSeconds float64 }

// rates returns the bucket's rates, given its current totals.
func (b *bucket) rates(t totals, now int64) rates {
	if b.stats == nil || b.stats.rates == nil {
		return rates{}
	}
	oldest := b.stats.rates[0]
	span := now - oldest.at
	if span <= 0 {
		return rates{}
	}
	perSecond := func(n int64) float64 { return float64(n) * float64(secTicks) / float64(span) }
	return rates{perSecond(t.units - oldest.units), perSecond(t.checks - oldest.checks), perSecond(t.nanos-oldest.nanos) / 1e9}
}

// throttledShare returns the fraction of the samples in RateWindow that found a
// muted connection.
func (b *bucket) throttledShare() float64 {
	if b.stats == nil || b.stats.sampled == 0 {
		return 0
	}
	const window = 1<<(RateWindow/time.Second) - 1
	return float64(bits.OnesCount16(b.stats.muted&window)) / float64(bits.OnesCount16(b.stats.sampled&window))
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
		stats.rates = &rateHistory{}
		for i := range stats.rates {
			stats.rates[i].at = now - secTicks // the first charge was within the last second
		}
	}
	push(stats.rates[:], rateSample{now, t.units, t.checks, t.nanos})
	stats.sampled, stats.muted = stats.sampled<<1|1, stats.muted<<1|uint16(min(b.mutedCount(), 1))
	if throttles && t.throttled > 0 {
		if stats.throttles == nil {
			stats.throttles = &throttleHistory{}
		}
		push(stats.throttles[:], throttleSample{t.throttled, t.nanos})
	}
}
