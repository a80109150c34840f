package bucket

import (
	"sync/atomic"
	"time"
)

const (
	// A slot spans several milliseconds, because shorter waits do not mute. With many
	// consumers it shrinks toward shortSlot to keep a round near targetRound.
	longSlot    = 10 * Millisecond
	shortSlot   = 2 * Millisecond
	targetRound = 250 * Millisecond
	// minBatchCost is the smallest reservation, in ticks, for a fetch that will exceed
	// the balance. It is enough to throttle the next fetch.
	minBatchCost = 2 * Millisecond
	// MaxSlotWait caps the throttle for a distant slot, unless the debt is longer. Some
	// clients reconnect after 10 s of silence, which loses their slot and could starve
	// them. A heartbeat on the same connection may also wait behind two fetches.
	MaxSlotWait = 5 * Second
	// AssumedConsumers is the number of consumers that a new connection is assumed to
	// share the burst with.
	AssumedConsumers = 32
)

// fetchSchedule serves the throttled fetches of one bucket round-robin. Each gets a time
// slot that starts when the previous one ends.
type fetchSchedule struct {
	tail      atomic.Int64 // ticks: end of the last slot
	batchSize atomic.Int64 // recent size in bytes of a first batch that exceeded its grant
	excess    atomic.Int64 // bytes that fetches in progress have reserved beyond their grants
}

// Slot is one connection's slot and its usage.
type Slot struct {
	// Firm lets a slot that has started be used even in debt. A connection under several limits
	// misses its slot in one while it waits for another, and might never find all out of debt.
	// The rate holds because each slot starts after the debt that exists when it is assigned.
	Firm bool
	// Unread is the size in bytes of the response that takes the consumer to the end of its
	// partitions, or 0 if it has a backlog beyond that response. Set it before Take.
	Unread int

	recent recentCost // of all responses
	busy   bool       // the last Take was not quiet

	limitID    uint64 // the slot is void under any other limit
	start, end int64  // ticks
	unused     bool   // nothing has been taken in this slot yet
	length     int64  // ticks
	used       int64  // ticks: cost of the responses in this slot
	short      bool   // see needsShortSlot; such a slot is firm, because any debt would outlast it
	quietSeen  int64  // the limit's quietUsage when the slot was assigned

	hasFetched bool
	firstFetch int64 // ticks
	taken      int64 // ticks: cost of all grants
}

// Start lets the slot begin at once. The following one begins after the resulting debt.
func (slot *Slot) Start(now int64) {
	slot.start, slot.end = now, now
	slot.unused = true
}

// started reports whether the slot has begun and is still unused.
func (slot *Slot) started(lim *rateLimit, now int64) bool {
	return slot.unused && slot.limitID == lim.id && now-slot.start >= 0
}

// early reports whether the slot is in the future. An early fetch gets data only if the
// bucket is full, which means that no other consumer is using it.
func (slot *Slot) early(lim *rateLimit, now int64) bool {
	return slot.unused && slot.limitID == lim.id && slot.start-now >= Millisecond
}

// exhausted reports whether fewer than spare ticks of the slot remain after zero, the
// time at which the debt is repaid.
func (slot *Slot) exhausted(lim *rateLimit, zero, spare int64) bool {
	return slot.limitID != lim.id || zero+spare-slot.end > 0
}

// drift returns the unused part of the slot, negative if it was overdrawn, spread over
// one round. The next slot is shortened by that amount to keep the schedule in step with
// the balance.
func (slot *Slot) drift(lim *rateLimit, zero, waiting int64) int64 {
	if slot.limitID != lim.id {
		return 0
	}
	return max(slot.end-zero, -lim.burst) / (waiting + 1)
}

// hasWaiters reports whether connections are waiting for future slots.
func (s *fetchSchedule) hasWaiters(waiting, now int64) bool {
	return waiting > 0 && s.tail.Load()-now >= Millisecond
}

// batchCost returns the expected cost in ticks of a fetch that exceeds the balance.
func (s *fetchSchedule) batchCost(lim *rateLimit) int64 {
	return max(lim.cost(int(s.batchSize.Load())), minBatchCost)
}

// needsShortSlot reports whether a consumer has too little to read for a slot of one batch.
func (s *fetchSchedule) needsShortSlot(slot *Slot, lim *rateLimit) bool {
	return slot.Unread > 0 && 2*lim.cost(slot.Unread) < s.batchCost(lim)
}

// observe updates batchSize. The estimate rises at once, so that no slot is too short
// for a batch, and decays slowly. A small excess over the grant is just the response
// header.
func (s *fetchSchedule) observe(used, granted int) {
	next := int64(0)
	if used > granted+granted/8 {
		next = int64(used)
	}
	if known := s.batchSize.Load(); next < known {
		next = known - (known-next+15)/16
	}
	s.batchSize.Store(next)
}

// minRemainder returns how much of a slot must remain for another fetch: one batch, or
// half of one if the slot is unused. It is capped at the burst, so that the bucket does
// not overflow before the next slot.
func (s *fetchSchedule) minRemainder(slot *Slot, lim *rateLimit) int64 {
	need := s.batchCost(lim)
	if slot.unused {
		need /= 2
	}
	return min(need, lim.burst)
}

// share returns the most that one fetch may take, in ticks. The burst is divided equally
// among the waiting consumers, so a single consumer gets all of it. In a connection's
// first second more consumers may be about to arrive, so its total is limited to a fixed
// fraction.
func (slot *Slot) share(lim *rateLimit, waiting, now int64) int64 {
	if !slot.hasFetched {
		slot.hasFetched, slot.firstFetch = true, now
	}
	if Age(slot.firstFetch, now) < time.Second {
		return max(lim.burst/AssumedConsumers-slot.taken, 0)
	}
	return lim.burst / (waiting + 1)
}

// assign schedules slot to start after the debt is repaid (zero) and after
// all earlier slots. If others are waiting, the connection returns near the end of its
// slot, when most of the credit has accrued. The schedule is capped at two slots per
// waiting connection, so slots of closed connections cause little delay.
func (s *fetchSchedule) assign(slot *Slot, lim *rateLimit, zero, waiting int64) {
	length := max(s.batchCost(lim), min(longSlot, max(shortSlot, targetRound/(waiting+1))))
	length = max(length-slot.drift(lim, zero, waiting), length/2)
	maxAhead := 2 * length * (waiting + 1)
	slot.quietSeen = lim.quiet.Load()
	slot.short = s.needsShortSlot(slot, lim)
	if slot.short {
		length = max(lim.cost(slot.Unread), shortSlot)
	}
	for {
		tail := s.tail.Load()
		start := zero
		if ahead := tail - zero; ahead > 0 && ahead <= MaxDebt {
			start += min(ahead, maxAhead)
		}
		if s.tail.CompareAndSwap(tail, start+length) {
			slot.limitID, slot.start, slot.end, slot.unused = lim.id, start, start+length, true
			slot.length, slot.used = length, 0
			if waiting > 0 {
				slot.start = max(start, slot.end-s.batchCost(lim))
			}
			return
		}
	}
}

// reset drops the slots up to tail. It is called when the last muted connection leaves.
func (s *fetchSchedule) reset(tail, now int64) {
	if tail-now > 0 {
		s.tail.CompareAndSwap(tail, now)
	}
}

// rescale shortens the schedule when the limit is raised or removed, as Mute does for
// each connection.
func (s *fetchSchedule) rescale(old, lim *rateLimit, now int64) {
	if lim.perUnit >= old.perUnit {
		return
	}
	for {
		tail := s.tail.Load()
		if tail-now <= 0 || s.tail.CompareAndSwap(tail, old.rescale(lim, tail, now)) {
			return
		}
	}
}
