package bucket

import (
	"math/rand/v2"

	"kaasd/internal/quota/ledger"
	"kaasd/internal/quota/model"
)

const (
	ShareTimeout = int64(ledger.Timeout)
	// InactiveAfter is how long a bucket is still reported after it could have
	// refilled.
	InactiveAfter = 10 * Second
)

// ChargeCounter counts the bytes taken from a bucket, without reservations.
type ChargeCounter interface{ Charged() int64 }

// Reported is a bucket whose use is reported to a ledger. Only the Reporter's
// goroutine uses it, and holds the lock that serializes the bucket's SetLimit.
type Reported struct {
	Bucket  *Bucket
	Name    string
	counter ChargeCounter
	// limit is the last one that the Reporter saw or set. If the bucket has another,
	// its quota has changed.
	limit    *rateLimit
	session  uint64
	isNew    bool  // see ledger.Report
	Fallback bool  // has had no share for ShareTimeout
	charged  int64 // at the last scan

	// In ticks.
	ScannedAt int64
	usedAt    int64 // last charged or in debt
	sharedAt  int64 // of the last share, or of the activation
}

// NewReported activates b. name identifies its budget on all brokers.
func NewReported(b *Bucket, name string, counter ChargeCounter, now int64) *Reported {
	return &Reported{
		Bucket: b, Name: name, counter: counter, limit: b.limit.Load(),
		session: rand.Uint64(), isNew: true, usedAt: now, sharedAt: now,
	}
}

// Scan updates c from its bucket and reports whether it is still active.
func (c *Reported) Scan(now int64) (active bool) {
	b := c.Bucket
	if lim := b.limit.Load(); lim != c.limit {
		c.limit, c.session, c.isNew = lim, rand.Uint64(), false
	}
	if charged := c.counter.Charged(); charged != c.charged || b.Debt(now) > 0 {
		c.charged, c.usedAt = charged, now
	}
	if c.Fallback = now-c.sharedAt >= ShareTimeout; c.Fallback {
		c.isNew = false
	}
	c.ScannedAt = now
	return now-c.usedAt < c.limit.burst+InactiveAfter
}

// Report describes the bucket as of the last scan.
func (c *Reported) Report() ledger.Report {
	lim := c.limit
	credit := c.ScannedAt - lim.clampToBurst(c.Bucket.zeroAt.Load(), c.ScannedAt)
	if c.isNew {
		credit -= lim.burst
	}
	return ledger.Report{
		Budget:  ledger.Budget{Name: c.Name, Rate: lim.configured, Burst: ToDuration(lim.burst)},
		Session: c.session, Charged: c.charged, Balance: float64(credit) / lim.perUnit, New: c.isNew,
	}
}

// Apply installs the response to a report, and reports whether the rate rose. A
// concurrent charge may be missing from the bucket until the next response.
func (c *Reported) Apply(r ledger.Report, s ledger.Share, reportedAt, now int64) (raised bool) {
	b := c.Bucket
	if s.Fraction <= 0 || r.Session != c.session || b.limit.Load() != c.limit {
		return false
	}
	c.sharedAt, c.isNew = now, false
	if differs(c.limit.fraction(), s.Fraction) {
		raised = c.setFraction(s.Fraction, now)
	}
	b.setBalance(c.limit, s.Balance-float64(c.counter.Charged()-r.Charged), reportedAt)
	return raised
}

func (c *Reported) setFraction(fraction float64, now int64) (raised bool) {
	old := c.limit
	c.limit = c.Bucket.setFraction(fraction, now)
	return c.limit.rate > old.rate
}

// setFraction gives the bucket a part of its configured rate and burst, and returns
// the new limit. A debt is preserved in bytes, and credit relative to the burst.
func (b *Bucket) setFraction(fraction float64, now int64) *rateLimit {
	old := b.limit.Load()
	if old.rate == old.configured*fraction {
		return old
	}
	lim := newLimit(b.meter, old.configured, model.Rule{Burst: ToDuration(old.burst), EndsAt: old.endsAt}, now)
	lim.setFraction(fraction)
	b.adjustLimit(old, lim)
	for {
		zeroAt := b.zeroAt.Load()
		if zeroAt-now <= 0 || b.zeroAt.CompareAndSwap(zeroAt, old.rescale(lim, zeroAt, now)) {
			return lim
		}
	}
}

// Charged returns all bytes taken from the bucket, without reservations.
func (b *Bucket) Charged() int64 {
	_, units := b.flushUsage()
	return units
}

// WasRecentlyCharged reports whether an inactive bucket must become active.
func (b *Bucket) WasRecentlyCharged(counter ChargeCounter, now int64) bool {
	return b.Idle(now) < ledger.Timeout && counter.Charged() > 0
}

// Deactivate fills the bucket so that WasRecentlyCharged is false. The next
// activation reports whatever is missing from it.
func (b *Bucket) Deactivate(now int64) {
	b.UseEqualPart(now)
	b.zeroAt.Store(now - b.limit.Load().burst - ShareTimeout)
}

// UseEqualPart gives the bucket the part of its budget that it has without a share.
func (b *Bucket) UseEqualPart(now int64) { b.setFraction(b.meter.equalPart(), now) }

// UseEqualPart is UseEqualPart for an active bucket. It reports whether the rate rose.
func (c *Reported) UseEqualPart(now int64) (raised bool) {
	return c.setFraction(c.Bucket.meter.equalPart(), now)
}
