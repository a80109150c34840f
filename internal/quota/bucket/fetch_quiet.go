package bucket

import (
	"math"
	"sync/atomic"
)

// A consumer that has no backlog and uses little would waste a slot, and wait a whole round for
// a few bytes. Its fetches are quiet: they are charged, but take no slot and pass even in debt.
//
// Quiet fetches together stay below quietLimit, so the debt is always repaid and the slots get the
// rest. A connection is quiet while it uses at most 1/quietParts of what is left of that limit.
// So n connections may use 1/(2n+8) of the rate each, and those that ask for more always leave room
// for a lighter one. A new connection starts without usage, but the sum remains.
const (
	quietLimit = Second / 2 // ticks per second
	quietParts = 4
)

// recentCost is a sum of ticks that decays with a time constant of one second, and so approximates
// the cost per second. To fit in one word, it is stored as the time at which it falls to one tick.
type recentCost int64

func (r recentCost) at(now int64) int64 {
	left := int64(r) - now
	if left <= 0 {
		return 0
	}
	return int64(math.Exp(ToSeconds(left)))
}

func (r recentCost) plus(cost, now int64) recentCost {
	sum := min(max(r.at(now)+cost, 1), MaxDebt)
	return recentCost(now + int64(math.Log(float64(sum))*float64(Second)))
}

// quietUsage is the recentCost of all quiet fetches under a limit.
type quietUsage struct{ atomic.Int64 }

// admit adds the cost of a fetch if it is quiet. own is the recent cost of its connection.
func (u *quietUsage) admit(cost, own, now int64) bool {
	for {
		old := recentCost(u.Load())
		if own+cost > (quietLimit-old.at(now))/quietParts {
			return false
		}
		if u.CompareAndSwap(int64(old), int64(old.plus(cost, now))) {
			return true
		}
	}
}

// correct adds the difference between the actual and the admitted cost.
func (u *quietUsage) correct(difference, now int64) {
	for {
		old := recentCost(u.Load())
		if u.CompareAndSwap(int64(old), int64(old.plus(difference, now))) {
			return
		}
	}
}

// takeQuiet grants a quiet fetch all that it wants, whatever the balance.
func (b *Bucket) takeQuiet(slot *Slot, want int, now int64) (g Claim, ok bool) {
	lim := b.limit.Load()
	ok = slot.Unread > 0 && !lim.isUnlimited() && lim.quiet.admit(lim.cost(slot.Unread), slot.recent.at(now), now)
	slot.busy = !ok
	if !ok {
		return Claim{}, false
	}
	return Claim{bucket: b, Granted: want, quiet: true, saved: b.savedCredit(slot, lim, now)}, true
}

// settleQuiet records the actual cost of a quiet fetch, and moves future slots behind it. It reports
// false if the response turned out too large to be quiet.
func (b *Bucket) settleQuiet(slot *Slot, lim *rateLimit, cost, now int64) bool {
	lim.quiet.correct(cost-lim.cost(slot.Unread), now)
	if b.schedule.tail.Load()-now > 0 {
		b.schedule.tail.Add(cost)
	}
	return cost <= quietLimit/quietParts
}
