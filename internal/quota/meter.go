package quota

import (
	"sync"
	"sync/atomic"
	"time"
)

// meter holds the state and totals shared by all buckets of one kind.
type meter struct {
	kind      Kind
	clock     clock
	throttles throttleHistogram
	mutes     muteSet
	holds     holdQueues

	lastLimitID atomic.Uint64
	brokers     atomic.Int32 // that divide each rate; 0 without a Reporter

	flushMu sync.Mutex // guards the flushed sums of every usageCounter

	// retired holds, per level, the counts of buckets that were evicted or changed
	// level. It is guarded by Enforcer.mu.
	retired [maxLevels]totals
	buckets int // guarded by Enforcer.mu

	_         [64]byte
	unlimited atomic.Int64 // charges without a limit
	_         [64]byte
}

func newMeter(k Kind, c clock) *meter {
	return &meter{kind: k, clock: c, holds: holdQueues{byBucket: map[*bucket]*holdQueue{}}}
}

// equalPart returns the fraction of a rate that a bucket has without a share.
func (m *meter) equalPart() float64 { return 1 / float64(max(m.brokers.Load(), 1)) }

// countUnlimited counts a charge to which no quota applies.
func (m *meter) countUnlimited(n int) Throttle {
	if n > 0 {
		m.unlimited.Add(1)
	}
	return Throttle{}
}

// unlimitedCharges returns the number of charges to which no quota applied.
func (m *meter) unlimitedCharges() int64 { return m.unlimited.Load() }

// setBrokers sets the number of brokers that divide each rate, and reports whether it changed.
func (m *meter) setBrokers(n int32) bool { return m.brokers.Swap(n) != n }

var histogramBounds = [...]time.Duration{
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// throttleHistogram is a lock-free histogram of announced throttles.
type throttleHistogram struct {
	counts [len(histogramBounds) + 1]atomic.Int64 // the last is the +Inf bucket
	nanos  atomic.Int64
}

func (w *throttleHistogram) observe(nanos int64) {
	i := 0
	for i < len(histogramBounds) && nanos > int64(histogramBounds[i]) {
		i++
	}
	w.counts[i].Add(1)
	w.nanos.Add(nanos)
}

// histogram returns the number and the total length of the announced throttles, and their
// cumulative counts by upper bound in seconds.
func (m *meter) histogram() (count uint64, seconds float64, buckets map[float64]uint64) {
	w := &m.throttles
	buckets = make(map[float64]uint64, len(histogramBounds))
	for i, bound := range histogramBounds {
		count += uint64(w.counts[i].Load())
		buckets[bound.Seconds()] = count
	}
	count += uint64(w.counts[len(histogramBounds)].Load())
	return count, float64(w.nanos.Load()) / 1e9, buckets
}

// totals are the counters of one or more buckets. nanos is the announced throttle time.
type totals struct {
	units, checks, exceeded, throttled, nanos int64
}

func (b *bucket) totals() totals {
	t := totals{exceeded: b.exceeded.Load(), throttled: b.throttled.Load(), nanos: b.throttleNanos.Load()}
	t.checks, t.units = b.flushUsage() // read last, so that checks >= exceeded
	return t
}

// Plus returns the sums of two totals.
func (t totals) Plus(o totals) totals {
	return totals{t.units + o.units, t.checks + o.checks, t.exceeded + o.exceeded, t.throttled + o.throttled, t.nanos + o.nanos}
}

// Minus returns the differences of two totals.
func (t totals) Minus(o totals) totals {
	return totals{t.units - o.units, t.checks - o.checks, t.exceeded - o.exceeded, t.throttled - o.throttled, t.nanos - o.nanos}
}
