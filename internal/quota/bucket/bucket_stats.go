package bucket

import (
	"kaasd/internal/quota/model"
)

// bucketStats holds statistics that unused buckets do not need. It is guarded by
// the lock of the buckets' owner.
type bucketStats struct {
	retired   Totals // counted under earlier precedence levels
	rates     *Window
	throttles *throttleHistory
	// One bit per rate sample, newest lowest: it was taken, and a connection was muted.
	sampled, muted uint16
}

func (b *Bucket) ensureStats() *bucketStats {
	if b.stats == nil {
		b.stats = &bucketStats{}
	}
	return b.stats
}

// UnderLevel returns the part of t counted under the current level.
func (b *Bucket) UnderLevel(t Totals) Totals {
	if b.stats == nil {
		return t
	}
	return t.Minus(b.stats.retired)
}

// SetLevel attributes future checks to level i. A bucket that loses its limit keeps its
// level, since it makes no more checks.
func (b *Bucket) SetLevel(i int8) {
	if b.Level != i {
		b.LeaveLevel()
		b.Level = i
	}
}

// LeaveLevel moves the counts under the current level to the meter.
func (b *Bucket) LeaveLevel() {
	if b.Level == model.NoLevel {
		return
	}
	t := b.Totals()
	b.meter.Retired[b.Level] = b.meter.Retired[b.Level].Plus(b.UnderLevel(t))
	b.ensureStats().retired = t
}
