package bucket

import (
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/model"
)

// Meter holds the state and totals shared by all buckets of one kind.
type Meter struct {
	kind      model.Kind
	clock     Clock
	throttles throttleHistogram
	mutes     muteSet
	holds     holdQueues

	lastLimitID atomic.Uint64
	brokers     atomic.Int32 // that divide each rate; 0 without a Reporter

	flushMu sync.Mutex // guards the flushed sums of every usageCounter

	// Retired holds, per level, the counts of buckets that were evicted or changed
	// level. It is guarded by the lock of the buckets' owner.
	Retired [model.MaxLevels]Totals
	Buckets int // guarded by the lock of the buckets' owner

	_         [64]byte
	unlimited atomic.Int64 // charges without a limit
	_         [64]byte
}

// NewMeter returns the meter for the buckets of one kind.
func NewMeter(k model.Kind, c Clock) *Meter {
	return &Meter{kind: k, clock: c, holds: holdQueues{byBucket: map[*Bucket]*holdQueue{}}}
}

// equalPart returns the fraction of a rate that a bucket has without a share.
func (m *Meter) equalPart() float64 { return 1 / float64(max(m.brokers.Load(), 1)) }

// CountUnlimited counts a charge to which no quota applies.
func (m *Meter) CountUnlimited(n int) Throttle {
	if n > 0 {
		m.unlimited.Add(1)
	}
	return Throttle{}
}

// UnlimitedCharges returns the number of charges to which no quota applied.
func (m *Meter) UnlimitedCharges() int64 { return m.unlimited.Load() }

// SetBrokers sets the number of brokers that divide each rate, and reports whether it changed.
func (m *Meter) SetBrokers(n int32) bool { return m.brokers.Swap(n) != n }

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

// Histogram returns the number and the total length of the announced throttles, and their
// cumulative counts by upper bound in seconds.
func (m *Meter) Histogram() (count uint64, seconds float64, buckets map[float64]uint64) {
	w := &m.throttles
	buckets = make(map[float64]uint64, len(histogramBounds))
	for i, bound := range histogramBounds {
		count += uint64(w.counts[i].Load())
		buckets[bound.Seconds()] = count
	}
	count += uint64(w.counts[len(histogramBounds)].Load())
	return count, float64(w.nanos.Load()) / 1e9, buckets
}

// Totals are the counters of one or more buckets. nanos is the announced throttle time.
type Totals struct {
	Units, Checks, Exceeded, Throttled, Nanos int64
}

// Totals returns the bucket's counters.
func (b *Bucket) Totals() Totals {
	t := Totals{Exceeded: b.exceeded.Load(), Throttled: b.throttled.Load(), Nanos: b.throttleNanos.Load()}
	t.Checks, t.Units = b.flushUsage() // read last, so that checks >= exceeded
	return t
}

// Plus returns the sums of two totals.
func (t Totals) Plus(o Totals) Totals {
	return Totals{t.Units + o.Units, t.Checks + o.Checks, t.Exceeded + o.Exceeded, t.Throttled + o.Throttled, t.Nanos + o.Nanos}
}

// Minus returns the differences of two totals.
func (t Totals) Minus(o Totals) Totals {
	return Totals{t.Units - o.Units, t.Checks - o.Checks, t.Exceeded - o.Exceeded, t.Throttled - o.Throttled, t.Nanos - o.Nanos}
}
