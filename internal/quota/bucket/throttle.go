package bucket

// Throttle is how long a client must wait after a charge. The zero value means no wait.
// It has no effect until a mute starts with it. It is four words long so that the
// compiler keeps it in registers.
type Throttle struct {
	bucket *Bucket
	limit  *rateLimit // at the time of the charge
	paidAt int64      // ticks: when the debt of the request is paid
	at     int64      // ticks: time of the charge
}

// Wait returns the throttle to announce, in ticks.
func (t Throttle) Wait() int64 {
	if t.limit == nil {
		return 0
	}
	wait := min(t.paidAt-t.at, t.limit.maxThrottle)
	if end := t.limit.endsAt; end != 0 {
		// A client waits out what it is told, even if the broker reads on. The bucket keeps the debt for the next limit.
		return min(wait, max(end-t.at, Millisecond))
	}
	return wait
}

// Millis returns the value for throttle_time_ms, rounded up.
func (t Throttle) Millis() int32 { return int32((t.Wait() + Millisecond - 1) / Millisecond) }

// Muted reports whether the connection must be muted. A debt below one millisecond is
// not announced and carries over to the next charge.
func (t Throttle) Muted() bool { return t.bucket != nil }

// Source returns the bucket that caused t, or nil.
func (t Throttle) Source() *Bucket { return t.bucket }

// AtMost returns t with a wait of no more than the given ticks. The bucket keeps its debt.
func (t Throttle) AtMost(ticks int64) Throttle {
	if ticks < Millisecond {
		return Throttle{}
	}
	if t.paidAt-t.at > ticks {
		t.paidAt = t.at + ticks
	}
	return t
}

// Larger returns the longer of two throttles, or byRequest if they are equal. The debt
// behind the other one remains.
func Larger(byQuota, byRequest Throttle) Throttle {
	if byQuota.Wait() > byRequest.Wait() {
		return byQuota
	}
	return byRequest
}

// ThrottleFor returns a throttle for a debt that the caller keeps outside the bucket. It follows
// changes of the limit and appears in the statistics like any other.
func (b *Bucket) ThrottleFor(seconds float64, now int64) Throttle {
	wait := int64(min(seconds, ToSeconds(MaxDebt)) * float64(Second))
	if wait < Millisecond {
		return Throttle{}
	}
	b.count(1, 0)
	return b.throttle(b.limit.Load(), now+wait, now)
}
