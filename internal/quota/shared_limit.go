package quota

import (
	"cmp"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/policy"
)

// The values of AppliedLimit.Scope and of the scope label.
const (
	ScopeQuota  = "quota"
	ScopePool   = "pool"
	ScopeBroker = "broker"
	ScopeTopic  = "topic"
)

// sharedBurst is the burst of pools, topic rules and the broker total in both models.
const sharedBurst = time.Second

// sharedLimit is one direction of a pool, a topic rule or a tenant's share of the
// broker total. It outlives reloads, and so do its debt and counters.
type sharedLimit struct {
	scope, name string
	bucket      *bucket
	observe     atomic.Bool
	reserved    atomic.Int64 // bytes held by fetches in progress
	traffic     traffic
	total       *traffic // of the broker total if this is a share, else nil
}

// sharedLimits holds a sharedLimit for each direction.
type sharedLimits [directions]*sharedLimit

func newSharedLimits(meters *[kinds]*meter, scope, name string, now int64) (limits sharedLimits) {
	for k := range limits {
		l := &sharedLimit{scope: scope, name: name}
		l.bucket = newBucket(meters[k], rule{}, now)
		limits[k] = l
	}
	return limits
}

func (limits sharedLimits) configure(b policy.Budget, now int64) {
	limits[Produce].configure(b.Produce, b.Observe, now)
	limits[Fetch].configure(b.Fetch, b.Observe, now)
}

// configure sets the rate, or removes the limit if rate is 0. A change of mode ends
// the mutes and fills the bucket.
func (l *sharedLimit) configure(rate float64, observe bool, now int64) {
	r := rule{burst: sharedBurst, perBroker: l.scope == ScopeBroker}
	if l.observe.Swap(observe) != observe {
		l.bucket.setLimit(unlimited, r, now)
	}
	l.bucket.setLimit(cmp.Or(rate, unlimited), r, now)
}

func (l *sharedLimit) isLimited() bool  { return l.bucket.isLimited() }
func (l *sharedLimit) isEnforced() bool { return l.isLimited() && !l.observe.Load() }

// charge takes n bytes. In observe mode it returns the bytes that the balance does
// not cover instead of a throttle.
func (l *sharedLimit) charge(n int, now int64) (t Throttle, excess int) {
	switch {
	case !l.isLimited():
	case l.observe.Load():
		excess = l.bucket.drain(n, now)
	default:
		t = l.bucket.charge(n, now)
	}
	l.count(n, excess)
	return t, excess
}

// charged returns all bytes taken from the bucket, without reservations. Observed excess
// is not taken.
func (l *sharedLimit) charged() int64 { return l.traffic.allowed() }

func (l *sharedLimit) count(n, excess int) {
	l.traffic.count(n, excess)
	if l.total != nil {
		l.total.count(n, excess)
	}
}

// drain takes up to n units without going into debt, and returns the rest.
func (b *bucket) drain(n int, now int64) (rest int) {
	lim := b.limit.Load()
	if lim.isUnlimited() {
		return 0
	}
	for {
		old := b.zeroAt.Load()
		zero := lim.clampToBurst(old, now)
		taken := min(n, lim.bytes(max(now-zero, 0)))
		if b.zeroAt.CompareAndSwap(old, zero+lim.cost(taken)) {
			return n - taken
		}
	}
}
