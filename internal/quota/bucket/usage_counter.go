package bucket

import (
	"sync/atomic"
)

// usageCounter counts checks and units with one atomic addition per charge. The upper 20
// bits of packed hold the checks and the lower 44 the units. It is flushed to the sums
// before either can overflow.
type usageCounter struct {
	packed        atomic.Uint64
	units, checks atomic.Int64 // flushed sums; written under meter.flushMu
}

const (
	unitBits = 44
	// flushMask is the top bit of each count. The upper half of each range is headroom
	// for charges during a flush.
	flushMask = 1<<63 | 1<<(unitBits-1)
)

// count adds quota checks and charged units.
func (b *Bucket) count(checks, units int) {
	if b.usage.packed.Add(uint64(checks)<<unitBits|uint64(units))&flushMask != 0 {
		b.flushUsage()
	}
}

// flushUsage flushes the counter and returns the sums.
func (b *Bucket) flushUsage() (checks, units int64) {
	if u := &b.usage; u.packed.Load() == 0 && u.checks.Load() == 0 && u.units.Load() == 0 {
		return 0, 0 // with many users, most buckets are unused
	}
	b.meter.flushMu.Lock()
	defer b.meter.flushMu.Unlock()
	word := b.usage.packed.Swap(0)
	return b.usage.checks.Add(int64(word >> unitBits)), b.usage.units.Add(int64(word & (1<<unitBits - 1)))
}
