package bucket

// A queue stops while its dead letters wait, so they cannot wait for the debt of a team's bulk producers.
// All letters under one limit therefore share a second balance, which fills at a part of the rate, and wait
// for the shorter of the two debts. They are charged like all other bytes, so the rate holds.
//
// letterParts makes that part a quarter.
const letterParts = 4

// ForLetters charges n units to the letters' part of the bucket that caused t, and returns the shorter
// throttle. t must be the muting result of charging those units.
func (t Throttle) ForLetters(n int) Throttle {
	paidAt := &t.limit.lettersPaidAt
	for {
		old := paidAt.Load()
		next := min(max(old, t.at)+t.limit.cost(n*letterParts), t.paidAt)
		if paidAt.CompareAndSwap(old, next) {
			return t.AtMost(next - t.at)
		}
	}
}

// JoinLetters returns how long a new writer of letters waits for the earlier ones. While the bucket is
// in debt, it reserves size units of their part, so that many new writers do not pass together.
func (b *Bucket) JoinLetters(size int, now int64) Throttle {
	lim := b.limit.Load()
	if lim.isUnlimited() || b.zeroAt.Load()-now < Millisecond {
		return Throttle{}
	}
	for {
		old := lim.lettersPaidAt.Load()
		start := max(old, now)
		if lim.lettersPaidAt.CompareAndSwap(old, min(start+lim.cost(size*letterParts), now+lim.maxDebt)) {
			return Throttle{bucket: b, limit: lim, paidAt: start, at: now}.AtMost(start - now)
		}
	}
}
