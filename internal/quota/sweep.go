package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

const (
	// A sweep visits 1/sweepDivisor of the accounts, and at least minSweep.
	minSweep     = 1000
	sweepDivisor = 64
)

// sweep evicts accounts that have no quota of their own and have been idle for
// Options.Idle. It visits a batch at a time to keep the lock brief. When
// Options.ClientMemory is nearly used up, it visits all accounts and evicts any with
// full buckets, which does not affect enforcement. Clients notice evictions through the
// generation.
func (e *Enforcer) sweep(now int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	after, n := e.options.Idle, max(minSweep, len(e.accounts.all)/sweepDivisor)
	if e.accounts.unconfigured() >= e.options.maxUnconfigured()*3/4 {
		after, n = 0, len(e.accounts.all)
	}
	evicted := false
	for range min(n, len(e.accounts.all)) {
		// Go backwards, because a removal moves the last account into the gap.
		if e.sweepCursor--; e.sweepCursor < 0 || e.sweepCursor >= len(e.accounts.all) {
			e.sweepCursor = len(e.accounts.all) - 1
		}
		evicted = e.sweepOne(e.accounts.all[e.sweepCursor], after, now) || evicted
	}
	if evicted {
		e.generation.Add(1)
	}
}

func (e *Enforcer) sweepOne(a *account, after time.Duration, now int64) (evicted bool) {
	switch {
	case !a.idle(after, now):
		return false
	case !a.configured:
		e.evict(a)
		return true
	case model.OwnerTypeOf(a.owner) != model.OwnerNone || a.buckets == [model.Kinds]*bucket.Bucket{}:
		return false
	}
	// The overflow buckets of this default entity are no longer in use.
	e.dropBuckets(a)
	return true
}

// evict removes an account. The caller holds mu.
func (e *Enforcer) evict(a *account) {
	e.dropBuckets(a)
	e.accounts.remove(a)
}

// dropBuckets removes an account's buckets and keeps their counts in the broker-wide
// totals. The caller holds mu.
func (e *Enforcer) dropBuckets(a *account) {
	e.series.drop(a)
	for k, b := range a.buckets {
		if b != nil {
			b.LeaveLevel()
			e.searches.drop(b)
			e.meters[k].Buckets--
		}
	}
	a.buckets = [model.Kinds]*bucket.Bucket{}
}

func (a *account) idle(after time.Duration, now int64) bool {
	for _, b := range a.buckets {
		if b != nil && (b.MutedCount() > 0 || b.Idle(now) < after) {
			return false
		}
	}
	return true
}
