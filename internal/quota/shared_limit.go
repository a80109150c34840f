package quota

import (
	"cmp"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// sharedBurst is the burst of pools, topic rules and the broker total in both models.
const sharedBurst = time.Second

// sharedLimit is one direction of a pool, a topic rule or a tenant's share of the
// broker total. It outlives reloads, and so do its debt and counters.
type sharedLimit struct {
	scope, name string
	bucket      *bucket.Bucket
	observe     atomic.Bool
	reserved    atomic.Int64 // bytes held by fetches in progress
	traffic     usage.Counter
	total       *usage.Counter // of the broker total if this is a share, else nil
}

// sharedLimits holds a sharedLimit for each direction.
type sharedLimits [model.Directions]*sharedLimit

func newSharedLimits(meters *[model.Kinds]*bucket.Meter, scope, name string, now int64) (limits sharedLimits) {
	for k := range limits {
		l := &sharedLimit{scope: scope, name: name}
		l.bucket = bucket.NewUnlimited(meters[k], model.Rule{}, now)
		limits[k] = l
	}
	return limits
}

func (limits sharedLimits) configure(b policy.Budget, now int64) {
	limits[model.Produce].configure(b.Produce, b.Observe, now)
	limits[model.Fetch].configure(b.Fetch, b.Observe, now)
}

// configure sets the rate, or removes the limit if rate is 0. A change of mode ends
// the mutes and fills the bucket.
func (l *sharedLimit) configure(rate float64, observe bool, now int64) {
	r := model.Rule{Burst: sharedBurst, PerBroker: l.scope == report.ScopeBroker}
	if l.observe.Swap(observe) != observe {
		l.bucket.SetLimit(model.Unlimited, r, now)
	}
	l.bucket.SetLimit(cmp.Or(rate, model.Unlimited), r, now)
}

func (l *sharedLimit) isLimited() bool  { return l.bucket.IsLimited() }
func (l *sharedLimit) isEnforced() bool { return l.isLimited() && !l.observe.Load() }

// charge takes n bytes. In observe mode it returns the bytes that the balance does
// not cover instead of a throttle.
func (l *sharedLimit) charge(n int, now int64) (t bucket.Throttle, excess int) {
	switch {
	case !l.isLimited():
	case l.observe.Load():
		excess = l.bucket.Drain(n, now)
	default:
		t = l.bucket.Charge(n, now)
	}
	l.count(n, excess)
	return t, excess
}

// Charged returns all bytes taken from the bucket, without reservations. Observed excess
// is not taken.
func (l *sharedLimit) Charged() int64 { return l.traffic.Allowed() }

func (l *sharedLimit) count(n, excess int) {
	l.traffic.Count(n, excess)
	if l.total != nil {
		l.total.Count(n, excess)
	}
}
