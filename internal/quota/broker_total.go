package quota

import (
	"sync/atomic"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/fairshare"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// The broker total has no bucket, so no tenant can put another in debt. Each tenant
// has a bucket, and a rebalance divides the bytes that the total has earned since
// the previous one among the buckets that are not full. That makes the long-run sum
// exact without estimating demand. A bucket's own rate only predicts the next
// division: it sets throttle times, and the next rebalance corrects the balance.
const (
	rebalanceInterval = 50 * time.Millisecond

	// userWeight is the weight of a user in no pool.
	userWeight = 1
	// minBurstFraction is the smallest part of the total's burst that a tenant gets.
	minBurstFraction = 0.05
	// dormantAfter is how long an unused share counts in the division of the burst.
	dormantAfter = 60 * bucket.Second
)

// brokerTotal is one direction of the broker total.
type brokerTotal struct {
	rate       float64 // bytes per second; 0: none
	observe    bool
	weight     float64 // of the active shares
	balancedAt int64   // ticks
	traffic    usage.Counter

	// stale means that active and weight may be outdated. Finding them visits every
	// tenant, which is too much for each rebalance.
	stale atomic.Bool

	// Reused by each rebalance.
	active []*share
	claims []fairshare.Claim
}

// tenantShares is what a pool, or a user in no pool, gets of the broker total.
type tenantShares struct {
	weight      float64
	connections int // of a user; see pool.open
	shares      [model.Directions]share
}

func (s *sharedState) newTenant(weight float64, now int64) *tenantShares {
	t := &tenantShares{weight: weight}
	for k, l := range newSharedLimits(s.meters, report.ScopeBroker, "", now) {
		l.total = &s.totals[k]
		t.shares[k] = share{sharedLimit: l, tenant: t}
		t.shares[k].reset(&s.totals[k], now)
	}
	return t
}

// hasShare reports whether the clients of p, which may be nil, have one share together. A pool of the file that
// is only observed must slow nobody, so its users keep their own.
func (p *pool) hasShare() bool { return p != nil && (!p.Observe || p.Stored != nil) }

// tenantOf returns nil for a user who has a share of its own, and no tenant yet.
func (s *sharedState) tenantOf(user string, p *pool) *tenantShares {
	if p.hasShare() {
		return p.tenant
	}
	return s.users[user]
}

func (s *sharedState) tenants(yield func(*tenantShares) bool) {
	for _, p := range s.pools {
		if !yield(p.tenant) {
			return
		}
	}
	for _, t := range s.users {
		if !yield(t) {
			return
		}
	}
}

func (s *sharedState) hasTotal() bool {
	return s.totals[model.Produce].rate+s.totals[model.Fetch].rate > 0
}

// setTotals applies the policy's broker total. Shares in use keep their debts and get
// their new rates at the next rebalance, unless the total is new, gone or in another mode.
func (s *sharedState) setTotals(now int64) {
	budget := s.policy.Broker
	for k, rate := range [model.Directions]float64{budget.Produce, budget.Fetch} {
		total := &s.totals[k]
		restart := total.rate == 0 || rate == 0 || total.observe != budget.Observe
		total.rate, total.observe = rate, budget.Observe
		total.stale.Store(true)
		if restart {
			total.weight, total.balancedAt = 0, now
		}
		for t := range s.tenants {
			if restart || t.shares[k].isUnused() {
				t.shares[k].reset(total, now)
			}
		}
	}
}

// rebalance divides the broker total and reports whether there is one.
func (s *sharedState) rebalance() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Ticks(time.Now())
	for k := range model.Kind(model.Directions) {
		total := &s.totals[k]
		if total.rate == 0 || now-total.balancedAt < bucket.Millisecond {
			continue
		}
		if total.stale.Swap(false) {
			s.findActive(k, now)
		}
		s.meters[k].WakeBuckets(total.divide(now))
	}
	return s.hasTotal()
}

// findActive updates the active shares of a direction and their total weight.
func (s *sharedState) findActive(k model.Kind, now int64) {
	total := &s.totals[k]
	previous := total.weight
	clear(total.active)
	total.active, total.weight = total.active[:0], 0
	for t := range s.tenants {
		share := &t.shares[k]
		if share.active && share.missing() < 1 && now-share.usedAt > dormantAfter && share.charged() == share.settled {
			share.reset(total, now)
		}
		if !share.isUnused() {
			share.idle.Store(false)
			total.active = append(total.active, share)
			total.weight += t.weight
		}
	}
	if total.weight == previous {
		return
	}
	for t := range s.tenants {
		if share := &t.shares[k]; share.isUnused() {
			share.fill(total, now)
		}
	}
}

// divide distributes the bytes earned since the previous call. It returns the buckets
// whose mutes may now end earlier.
func (t *brokerTotal) divide(now int64) (raised map[*bucket.Bucket]bool) {
	elapsed := bucket.ToSeconds(now - t.balancedAt)
	t.balancedAt, t.claims = now, t.claims[:0]
	for _, s := range t.active {
		demand := s.settle(t.burst(s.tenant.weight/t.weight), elapsed, now)
		t.claims = append(t.claims, fairshare.Claim{Weight: s.tenant.weight, Demand: demand})
	}
	spare := t.rate * elapsed
	results := fairshare.Allocate(spare, t.claims)
	missing := 0.0
	for i, s := range t.active {
		s.balance += results[i].Granted
		spare -= results[i].Granted
		missing += s.missing()
	}
	raised = map[*bucket.Bucket]bool{}
	for i, s := range t.active {
		if spare > 0 && missing > 0 { // stopped tenants claimed less than they lack
			s.balance += s.missing() * min(spare/missing, 1)
		}
		rate := results[i].Ceiling / elapsed
		s.current += (rate - s.current) * min(elapsed/shareSmoothing.Seconds(), 1)
		if s.publish(rate, now) && s.bucket.MutedCount() > 0 {
			raised[s.bucket] = true
		}
	}
	return raised
}

// burst returns the bucket size of a tenant with a fraction of the active weight.
func (t *brokerTotal) burst(fraction float64) float64 {
	return t.rate * policy.DefaultBurst.Seconds() * max(fraction, minBurstFraction)
}

// entryFraction returns the part of the total that a tenant is sure to get if it
// becomes active.
func (t *brokerTotal) entryFraction(weight float64) float64 { return weight / (t.weight + weight) }
