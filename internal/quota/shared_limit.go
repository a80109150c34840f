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
	"kaasd/internal/tenant"
)

// sharedKinds is the number of kinds that have shared limits: the directions and Request.
const sharedKinds = model.Request + 1

// sharedLimit is one direction of a pool, a topic rule or a tenant's share of the
// broker total, or a pool's request time, or an observed quota. It outlives reloads, and so
// do its debt and counters.
type sharedLimit struct {
	scope, name string
	bucket      *bucket.Bucket
	observe     atomic.Bool
	stored      atomic.Bool  // the pool is a stored tenant
	reserved    atomic.Int64 // bytes held by fetches in progress
	traffic     usage.Counter
	total       *brokerTotal // if this is a share, else nil
	idle        atomic.Bool  // a share that is not in total.active
	parts       equalParts
}

// sharedLimits holds a sharedLimit for each direction.
type sharedLimits [model.Directions]*sharedLimit

func newSharedLimits(meters *[model.Kinds]*bucket.Meter, scope, name string, now int64) (limits sharedLimits) {
	for k := range limits {
		limits[k] = newSharedLimit(meters[k], scope, name, now)
	}
	return limits
}

func newSharedLimit(m *bucket.Meter, scope, name string, now int64) *sharedLimit {
	return &sharedLimit{scope: scope, name: name, bucket: bucket.NewUnlimited(m, model.Rule{}, now)}
}

func (limits sharedLimits) configure(b tenant.Rates, now int64) {
	limits[model.Produce].configure(b.Produce, b.Burst, b.Observe, now)
	limits[model.Fetch].configure(b.Fetch, b.Burst, b.Observe, now)
}

// configure sets the rate, or removes the limit if rate is 0. A burst of 0 is the default.
// A change of mode ends the mutes and fills the bucket.
func (l *sharedLimit) configure(rate float64, burst time.Duration, observe bool, now int64) {
	r := model.Rule{Burst: cmp.Or(burst, policy.DefaultBurst), PerBroker: l.isPerBroker()}
	if l.observe.Swap(observe) != observe {
		l.bucket.SetLimit(model.Unlimited, r, now)
	}
	l.bucket.SetLimit(cmp.Or(rate, model.Unlimited), r, now)
}

// isPerBroker reports whether quota.scope=cluster leaves the limit undivided.
func (l *sharedLimit) isPerBroker() bool {
	return l.scope == report.ScopeBroker || l.bucket.Kind() == model.Request
}

func (l *sharedLimit) sparesLightConnections() bool { return l.bucket.Kind() != model.Fetch }

// String names the limit in logs.
func (l *sharedLimit) String() string {
	pool := "pool " + l.name
	if l.stored.Load() {
		pool = "tenant " + l.name
	}
	switch {
	case l.scope == report.ScopeBroker:
		return "share of the broker total"
	case l.scope == report.ScopeTopic:
		return "topic rule " + l.name
	case l.bucket.Kind() == model.Request:
		return "request time of " + pool
	}
	return pool
}

func (l *sharedLimit) isLimited() bool  { return l.bucket.IsLimited() }
func (l *sharedLimit) isEnforced() bool { return l.isLimited() && !l.observe.Load() }

// chargeUpTo is charge for a connection, which it spares if that is light.
func (l *sharedLimit) chargeUpTo(conn uint64, n int, maxDebt, now int64) (t bucket.Throttle, excess int) {
	t, excess = l.charge(n, maxDebt, now)
	if t.Muted() && l.sparesLightConnections() {
		t = l.parts.shorten(t, conn, n, now)
	}
	return t, excess
}

// charge takes n units, without raising the debt above maxDebt ticks.
// In observe mode it returns the units that the balance does not cover instead of a
// throttle.
func (l *sharedLimit) charge(n int, maxDebt, now int64) (t bucket.Throttle, excess int) {
	switch {
	case !l.isLimited():
	case l.observe.Load():
		excess = l.bucket.Drain(n, now)
	default:
		t = l.bucket.ChargeUpTo(n, maxDebt, now)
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
		l.total.traffic.Count(n, excess)
	}
	l.noteUse()
}

// reserve adds to the bytes that fetches hold.
func (l *sharedLimit) reserve(n int64) {
	l.reserved.Add(n)
	l.noteUse()
}

// noteUse tells the next rebalance to look for newly active shares. It must follow the
// change of the counter, or the rebalance could look too early.
func (l *sharedLimit) noteUse() {
	if l.idle.Load() {
		l.total.stale.Store(true)
	}
}
