package bucket

import "time"

// A difference of ticks overflows after 417 days, and a broker can run for longer. A stored
// time that can get so old is therefore compared with Age, or passed to PreventWrap or Expire
// regularly.
const (
	// FarPast is the age at which a balance is moved forward.
	FarPast = 200 * 24 * 3600 * Second
	// Expired replaces the time of an event after maxEventAge. Clock.Ticks never returns it.
	Expired     = 1
	maxEventAge = 400 * 24 * 3600 * Second
	// maxClockLag is how far a caller's now may lie before a time that another goroutine stored.
	maxClockLag = 3600 * Second
)

// Age returns how long ago an event was, modulo 834 days.
func Age(at, now int64) time.Duration {
	age := now - at
	if age < 0 && age > -maxClockLag {
		return 0
	}
	return time.Duration(uint64(age) >> tickShift)
}

// Expire returns the time of an event, or Expired if it will soon be too old for Clock.Time.
func Expire(at, now int64) int64 {
	if Age(at, now) > ToDuration(maxEventAge) {
		return Expired
	}
	return at
}

// PreventWrap keeps the bucket's times comparable with now. A full bucket stays full.
func (b *Bucket) PreventWrap(now int64) {
	if zeroAt := b.zeroAt.Load(); now-zeroAt > FarPast {
		b.zeroAt.CompareAndSwap(zeroAt, now-FarPast/2)
	}
	if tail := b.schedule.tail.Load(); isFar(tail, now) {
		b.schedule.tail.CompareAndSwap(tail, now-FarPast/2)
	}
	if at, _, ok := b.LastThrottle(); ok && Expire(at, now) == Expired {
		b.throttledAt.CompareAndSwap(at, Expired)
	}
}

// preventWrap voids a slot that ended long ago.
func (slot *Slot) preventWrap(now int64) {
	if isFar(slot.end, now) {
		slot.limitID = 0
	}
}

func isFar(at, now int64) bool { return now-at > FarPast || at-now > FarPast }
