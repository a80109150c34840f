package quota

import "time"

// Grant is a reservation that a fetch takes from the balance before it reads. Unless its
// Throttle mutes, the caller must call Settle exactly once.
type Grant struct {
	// Bytes is how much the fetch may return. The first batch is returned whole even if
	// it is larger.
	Bytes int
	// Throttle is set if the fetch must return an empty response. Nothing is reserved in
	// that case.
	Throttle Throttle

	client *Client
	kind   Kind
	own    claim // on the client's quota; shared limits can make Bytes smaller
}

// claim is what a fetch has taken from one bucket. The zero value holds nothing.
type claim struct {
	bucket  *bucket
	granted int // bytes that the fetch may return
	// reserved is the number of bytes taken. It exceeds granted if the first batch is
	// expected to be larger, so that fetches arriving during the read already see the
	// debt.
	reserved int
}

// held reports whether the claim must be settled.
func (g claim) held() bool { return g.bucket != nil }

// take grants at most want bytes out of the balance, or returns a throttle.
func (b *bucket) take(slot *fetchSlot, want int, now int64) (claim, Throttle) {
	for {
		lim := b.limit.Load()
		if lim.isUnlimited() {
			return claim{granted: want, bucket: b}, Throttle{}
		}
		zeroAt := b.zeroAt.Load()
		zero := lim.clampToBurst(zeroAt, now)
		debt, blocked := b.fetchDebt(slot, lim, zero, now)
		if blocked {
			b.count(1, 0)
			return claim{}, b.reschedule(slot, lim, zero, now)
		}
		g := b.grant(slot, lim, want, -debt, now)
		if b.zeroAt.CompareAndSwap(zeroAt, zero+lim.cost(g.reserved)) {
			b.schedule.excess.Add(int64(g.reserved - g.granted))
			slot.unused = false
			slot.taken += lim.cost(g.granted)
			return g, Throttle{}
		}
	}
}

// fetchDebt returns the debt in ticks that a connection's fetch faces, and reports
// whether the fetch must wait.
func (b *bucket) fetchDebt(slot *fetchSlot, lim *rateLimit, zero, now int64) (debt int64, blocked bool) {
	debt = zero - now
	if slot.started(lim, now) {
		// A consumer that fetches back to back always holds a reservation. Ignore
		// those, so that it cannot starve a fetch whose slot has started.
		debt -= lim.cost(int(b.schedule.excess.Load()))
	}
	return debt, debt >= msTicks || slot.early(lim, now) && -debt < lim.burst
}

// peek returns the throttle that take would return, and reserves nothing.
func (b *bucket) peek(slot *fetchSlot, now int64) Throttle {
	lim := b.limit.Load()
	zero := lim.clampToBurst(b.zeroAt.Load(), now)
	if _, blocked := b.fetchDebt(slot, lim, zero, now); !blocked || lim.isUnlimited() {
		return Throttle{}
	}
	return b.reschedule(slot, lim, zero, now)
}

// grant computes a connection's share of credit, which is in ticks.
func (b *bucket) grant(slot *fetchSlot, lim *rateLimit, want int, credit, now int64) claim {
	share := min(max(credit, 0), slot.share(lim, b.mutedCount(), now))
	g := claim{granted: min(want, lim.bytes(share)), bucket: b}
	g.reserved = g.granted
	if g.granted < want {
		g.reserved = max(g.granted, lim.bytes(b.schedule.batchCost(lim))+1)
	}
	return g
}

// Settle charges the size of the response and returns the throttle to announce. It
// refunds the unused reservation, or adds the excess to the debt. Pass 0 if the fetch
// found no data.
func (g Grant) Settle(used int, now time.Time) Throttle {
	c, at := g.client, g.client.clock.ticks(now)
	var own, shared Throttle
	if g.own.held() {
		own = g.own.settle(&c.slot, used, at)
	} else {
		c.enforcer.meters[g.kind].countUnlimited(used)
	}
	excess := 0
	if c.fetch != nil {
		shared, excess = c.fetch.client.settle(used, at)
	}
	c.countBytes(g.kind, used, excess)
	return Larger(shared, own)
}

// settle replaces the reservation by the used bytes, and returns the throttle to announce.
func (g claim) settle(slot *fetchSlot, used int, now int64) Throttle {
	b := g.bucket
	lim := b.limit.Load()
	b.count(0, used)
	if g.reserved > 0 {
		b.schedule.excess.Add(int64(g.granted - g.reserved))
	}
	if lim.isUnlimited() {
		b.touch(now)
		return Throttle{}
	}
	zero := b.add(lim, lim.cost(used)-lim.cost(g.reserved), now)
	if used == 0 {
		return Throttle{}
	}
	b.count(1, 0)
	b.schedule.observe(used, g.granted)
	slot.used += lim.cost(used)
	if zero-now >= msTicks || b.mustYield(slot, lim, zero, now) {
		return b.reschedule(slot, lim, zero, now)
	}
	return Throttle{}
}

// mustYield reports whether another fetch on this connection would use credit scheduled
// for others. That is so once it has used its slot and its share of the credit that late
// consumers left. A connection without a slot yields when the balance is empty.
func (b *bucket) mustYield(slot *fetchSlot, lim *rateLimit, zero, now int64) bool {
	waiting := b.mutedCount()
	if !b.schedule.hasWaiters(waiting, now) {
		return false
	}
	if slot.exhausted(lim, zero, 0) && zero-now > -msTicks {
		return true
	}
	return slot.limitID == lim.id && slot.used >= slot.length+max(now-zero, 0)/(waiting+1)
}

// reschedule returns the throttle of a fetch. A connection with time left in its slot
// waits only for the debt. Otherwise it gets a new slot at the end of the schedule, so
// that consumers do not all return at once.
func (b *bucket) reschedule(slot *fetchSlot, lim *rateLimit, zero, now int64) Throttle {
	switch {
	case slot.early(lim, now): // it keeps its slot
	case zero-now >= msTicks && !slot.exhausted(lim, zero, b.schedule.minRemainder(slot, lim)):
		return b.throttle(lim, zero, now)
	default:
		b.schedule.assign(slot, lim, zero, b.mutedCount())
	}
	if slot.start-now < msTicks {
		return Throttle{}
	}
	return b.throttle(lim, max(zero, min(slot.start, now+maxSlotWait)), now)
}
