package quota

// bucketStats holds statistics that unused buckets do not need. It is guarded by
// Enforcer.mu.
type bucketStats struct {
	retired   totals // counted under earlier precedence levels
	rates     *window
	throttles *throttleHistory
	// One bit per rate sample, newest lowest: it was taken, and a connection was muted.
	sampled, muted uint16
}

func (b *bucket) ensureStats() *bucketStats {
	if b.stats == nil {
		b.stats = &bucketStats{}
	}
	return b.stats
}

// underLevel returns the part of t counted under the current level.
func (b *bucket) underLevel(t totals) totals {
	if b.stats == nil {
		return t
	}
	return t.Minus(b.stats.retired)
}

// setLevel attributes future checks to level i. A bucket that loses its limit keeps its
// level, since it makes no more checks.
func (b *bucket) setLevel(i int8) {
	if b.level != i {
		b.leaveLevel()
		b.level = i
	}
}

// leaveLevel moves the counts under the current level to the meter.
func (b *bucket) leaveLevel() {
	if b.level == noLevel {
		return
	}
	t := b.totals()
	b.meter.retired[b.level] = b.meter.retired[b.level].Plus(b.underLevel(t))
	b.ensureStats().retired = t
}
