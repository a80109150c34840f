package bucket

// Blocks reports whether Take would throttle a fetch that is not quiet. Unlike Peek, it leaves the
// connection's slot unchanged.
func (b *Bucket) Blocks(slot *Slot, now int64) bool {
	lim := b.limit.Load()
	if lim.isUnlimited() {
		return false
	}
	_, blocked := b.fetchDebt(slot, lim, lim.clampToBurst(b.zeroAt.Load(), now), now)
	return blocked
}

// Claim is what a fetch has taken from one bucket. The zero value holds nothing.
type Claim struct {
	bucket  *Bucket
	Granted int // bytes that the fetch may return
	// Reserved is the number of bytes taken. It exceeds granted if the first batch is
	// expected to be larger, so that fetches arriving during the read already see the
	// debt.
	Reserved int

	opensSlot bool // the slot was unused
	quiet     bool
	saved     int64 // see savedCredit
}

// Held reports whether the claim must be settled.
func (g Claim) Held() bool { return g.bucket != nil }

// Take grants at most want bytes out of the balance, or returns a throttle.
func (b *Bucket) Take(slot *Slot, want int, now int64) (Claim, Throttle) {
	if g, ok := b.takeQuiet(slot, want, now); ok {
		return g, Throttle{}
	}
	for {
		lim := b.limit.Load()
		if lim.isUnlimited() {
			return Claim{Granted: want, bucket: b}, Throttle{}
		}
		zeroAt := b.zeroAt.Load()
		zero := lim.clampToBurst(zeroAt, now)
		debt, blocked := b.fetchDebt(slot, lim, zero, now)
		if blocked {
			b.count(1, 0)
			return Claim{}, b.reschedule(slot, lim, zero, now)
		}
		g := b.grant(slot, lim, want, -debt, now)
		g.saved = b.savedCredit(slot, lim, now)
		if b.zeroAt.CompareAndSwap(zeroAt, lim.clampToBurst(zeroAt, now-g.saved)+lim.cost(g.Reserved)) {
			b.schedule.excess.Add(int64(g.Reserved - g.Granted))
			g.opensSlot = slot.unused
			slot.unused = false
			slot.taken += lim.cost(g.Granted)
			return g, Throttle{}
		}
	}
}

// savedCredit returns the ticks of credit that the bucket keeps beyond its burst. A slot that goes
// unused can fill the bucket while other consumers are muted until theirs. They could have used
// that credit, so up to one batch of it is kept for them.
func (b *Bucket) savedCredit(slot *Slot, lim *rateLimit, now int64) int64 {
	switch {
	case b.schedule.hasWaiters(b.MutedCount(), now):
		return b.schedule.batchCost(lim)
	case slot.started(lim, now):
		overflow := slot.start - lim.burst - b.zeroAt.Load()
		return min(max(overflow, 0), b.schedule.batchCost(lim))
	}
	return 0
}

// fetchDebt returns the debt in ticks that a connection's fetch faces, and reports
// whether the fetch must wait.
func (b *Bucket) fetchDebt(slot *Slot, lim *rateLimit, zero, now int64) (debt int64, blocked bool) {
	debt = zero - now
	if slot.started(lim, now) {
		// A consumer that fetches back to back always holds a reservation. Ignore
		// those, so that it cannot starve a fetch whose slot has started.
		debt -= lim.cost(int(b.schedule.excess.Load()))
		// Since the slot was assigned, quiet fetches may have added debt, and a part of a
		// cluster budget may have shrunk.
		overtaken := slot.quietSeen != lim.quiet.Load()
		if slot.Firm || slot.short || overtaken || b.meter.brokers.Load() > 1 {
			return debt, false
		}
	}
	return debt, debt >= Millisecond || slot.early(lim, now) && -debt < lim.burst
}

// Peek returns the throttle that Take would return, and reserves nothing. It assumes that a
// connection is quiet until Take has found otherwise.
func (b *Bucket) Peek(slot *Slot, now int64) Throttle {
	if !slot.busy {
		return Throttle{}
	}
	lim := b.limit.Load()
	zero := lim.clampToBurst(b.zeroAt.Load(), now)
	if _, blocked := b.fetchDebt(slot, lim, zero, now); !blocked || lim.isUnlimited() {
		return Throttle{}
	}
	return b.reschedule(slot, lim, zero, now)
}

// grant computes a connection's share of credit, which is in ticks.
func (b *Bucket) grant(slot *Slot, lim *rateLimit, want int, credit, now int64) Claim {
	share := min(max(credit, 0), slot.share(lim, b.MutedCount(), now))
	g := Claim{Granted: min(want, lim.bytes(share)), bucket: b}
	g.Reserved = g.Granted
	if g.Granted < want {
		g.Reserved = max(g.Granted, lim.bytes(b.schedule.batchCost(lim))+1)
	}
	return g
}

// Settle replaces the reservation by the used bytes, and returns the throttle to announce.
func (g Claim) Settle(slot *Slot, used int, now int64) Throttle {
	b := g.bucket
	lim := b.limit.Load()
	b.count(0, used)
	if g.Reserved > 0 {
		b.schedule.excess.Add(int64(g.Granted - g.Reserved))
	}
	if lim.isUnlimited() {
		b.touch(now)
		return Throttle{}
	}
	zero := b.add(lim, lim.cost(used)-lim.cost(g.Reserved), now-g.saved)
	quiet := g.quiet && b.settleQuiet(slot, lim, lim.cost(used), now)
	if used == 0 {
		slot.unused = slot.unused || g.opensSlot // another limit may have stopped the fetch
		return Throttle{}
	}
	b.count(1, 0)
	slot.recent = slot.recent.plus(lim.cost(used), now)
	if quiet {
		return Throttle{}
	}
	if !b.schedule.needsShortSlot(slot, lim) {
		b.schedule.observe(used, g.Granted)
	}
	slot.used += lim.cost(used)
	if zero-now >= Millisecond || b.mustYield(slot, lim, zero, now) {
		return b.reschedule(slot, lim, zero, now)
	}
	return Throttle{}
}

// mustYield reports whether another fetch on this connection would use credit scheduled
// for others. That is so once it has used its slot and its share of the credit that late
// consumers left. A connection without a slot yields when the balance is empty.
func (b *Bucket) mustYield(slot *Slot, lim *rateLimit, zero, now int64) bool {
	waiting := b.MutedCount()
	if !b.schedule.hasWaiters(waiting, now) {
		return false
	}
	if slot.exhausted(lim, zero, 0) && zero-now > -Millisecond {
		return true
	}
	return slot.limitID == lim.id && slot.used >= slot.length+max(now-zero, 0)/(waiting+1)
}

// reschedule returns the throttle of a fetch. A connection with time left in its slot
// waits only for the debt. Otherwise it gets a new slot at the end of the schedule, so
// that consumers do not all return at once.
func (b *Bucket) reschedule(slot *Slot, lim *rateLimit, zero, now int64) Throttle {
	switch {
	case slot.early(lim, now): // it keeps its slot
	case zero-now >= Millisecond && !slot.exhausted(lim, zero, b.schedule.minRemainder(slot, lim)):
		return b.throttle(lim, zero, now)
	default:
		b.schedule.assign(slot, lim, zero, b.MutedCount())
	}
	if slot.start-now < Millisecond {
		return Throttle{}
	}
	return b.throttle(lim, max(zero, min(slot.start, now+MaxSlotWait)), now)
}

// ReleaseSlot gives back a slot that was just assigned, if a throttle of another limit outlasts
// its start. The other consumers would otherwise wait for it while the bucket overflows.
func (b *Bucket) ReleaseSlot(slot *Slot, other Throttle) {
	missed := slot.unused && slot.limitID == b.limit.Load().id && other.paidAt-slot.start >= Millisecond
	if missed && b.schedule.tail.CompareAndSwap(slot.end, slot.end-slot.length) {
		slot.limitID = 0
	}
}
