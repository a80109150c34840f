package quota

import (
	"math/rand/v2"
	"time"

	"kaasd/internal/quota/ledger"
)

const (
	shareTimeout = int64(ledger.Timeout) << tickShift
	// inactiveAfter is how long a bucket is still reported after it could have
	// refilled.
	inactiveAfter = 10 * secTicks
)

// chargeCounter counts the bytes taken from a bucket, without reservations.
type chargeCounter interface{ charged() int64 }

// clusterBucket is a bucket whose use is reported to a ledger. Only the Reporter's
// goroutine uses it, and holds the lock that serializes the bucket's setLimit.
type clusterBucket struct {
	bucket  *bucket
	name    string
	counter chargeCounter
	// limit is the last one that the Reporter saw or set. If the bucket has another,
	// its quota has changed.
	limit    *rateLimit
	session  uint64
	isNew    bool  // see ledger.Report
	fallback bool  // has had no share for shareTimeout
	charged  int64 // at the last scan

	// In ticks.
	scannedAt int64
	usedAt    int64 // last charged or in debt
	sharedAt  int64 // of the last share, or of the activation
}

// newClusterBucket activates b. name identifies its budget on all brokers.
func newClusterBucket(b *bucket, name string, counter chargeCounter, now int64) *clusterBucket {
	return &clusterBucket{
		bucket: b, name: name, counter: counter, limit: b.limit.Load(),
		session: rand.Uint64(), isNew: true, usedAt: now, sharedAt: now,
	}
}

// scan updates c from its bucket and reports whether it is still active.
func (c *clusterBucket) scan(now int64) (active bool) {
	b := c.bucket
	if lim := b.limit.Load(); lim != c.limit {
		c.limit, c.session, c.isNew = lim, rand.Uint64(), false
	}
	if charged := c.counter.charged(); charged != c.charged || b.debt(now) > 0 {
		c.charged, c.usedAt = charged, now
	}
	if c.fallback = now-c.sharedAt >= shareTimeout; c.fallback {
		c.isNew = false
	}
	c.scannedAt = now
	return now-c.usedAt < c.limit.burst+inactiveAfter
}

// report describes the bucket as of the last scan.
func (c *clusterBucket) report() ledger.Report {
	lim := c.limit
	credit := c.scannedAt - lim.clampToBurst(c.bucket.zeroAt.Load(), c.scannedAt)
	if c.isNew {
		credit -= lim.burst
	}
	return ledger.Report{
		Budget:  ledger.Budget{Name: c.name, Rate: lim.configured, Burst: time.Duration(lim.burst >> tickShift)},
		Session: c.session, Charged: c.charged, Balance: float64(credit) / lim.perUnit, New: c.isNew,
	}
}

// apply installs the response to a report, and reports whether the rate rose. A
// concurrent charge may be missing from the bucket until the next response.
func (c *clusterBucket) apply(r ledger.Report, s ledger.Share, reportedAt, now int64) (raised bool) {
	b := c.bucket
	if s.Fraction <= 0 || r.Session != c.session || b.limit.Load() != c.limit {
		return false
	}
	c.sharedAt, c.isNew = now, false
	if differs(c.limit.fraction(), s.Fraction) {
		raised = c.setFraction(s.Fraction, now)
	}
	b.setBalance(c.limit, s.Balance-float64(c.counter.charged()-r.Charged), reportedAt)
	return raised
}

func (c *clusterBucket) setFraction(fraction float64, now int64) (raised bool) {
	old := c.limit
	c.limit = c.bucket.setFraction(fraction, now)
	return c.limit.rate > old.rate
}

// setFraction gives the bucket a part of its configured rate and burst, and returns
// the new limit. A debt is preserved in bytes, and credit relative to the burst.
func (b *bucket) setFraction(fraction float64, now int64) *rateLimit {
	old := b.limit.Load()
	if old.rate == old.configured*fraction {
		return old
	}
	lim := newLimit(b.meter, old.configured, rule{burst: time.Duration(old.burst >> tickShift)}, now)
	lim.setFraction(fraction)
	b.adjustLimit(old, lim, now)
	for {
		zeroAt := b.zeroAt.Load()
		if zeroAt-now <= 0 || b.zeroAt.CompareAndSwap(zeroAt, old.rescale(lim, zeroAt, now)) {
			return lim
		}
	}
}

// charged returns all bytes taken from the bucket, without reservations.
func (b *bucket) charged() int64 {
	_, units := b.flushUsage()
	return units
}

// wasRecentlyCharged reports whether an inactive bucket must become active.
func (b *bucket) wasRecentlyCharged(counter chargeCounter, now int64) bool {
	return b.idle(now) < ledger.Timeout && counter.charged() > 0
}

// deactivate fills the bucket so that wasRecentlyCharged is false. The next
// activation reports whatever is missing from it.
func (b *bucket) deactivate(now int64) {
	b.useEqualPart(now)
	b.zeroAt.Store(now - b.limit.Load().burst - shareTimeout)
}

// useEqualPart gives the bucket the part of its budget that it has without a share.
func (b *bucket) useEqualPart(now int64) { b.setFraction(b.meter.equalPart(), now) }

// useEqualPart is useEqualPart for an active bucket. It reports whether the rate rose.
func (c *clusterBucket) useEqualPart(now int64) (raised bool) {
	return c.setFraction(c.bucket.meter.equalPart(), now)
}
