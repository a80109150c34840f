package quota

import (
	"time"

	"kaasd/internal/kafka"
)

// findBuckets looks up a client's buckets and reports whether all required ones exist. A
// client whose quota was removed keeps its former bucket, which continues to count
// usage. The caller holds mu.
func (e *Enforcer) findBuckets(user, clientID string, buckets *[kinds]*bucket) (complete bool) {
	complete = true
	for k, by := range e.matchClient(user, clientID) {
		if by == nil {
			buckets[k] = e.formerBucket(user, clientID, Kind(k))
			continue
		}
		a := by
		if l := &e.model.levels[by.level]; !l.ownsBucket() {
			a = e.accounts.get(l.owner.of(user, clientID))
		}
		buckets[k] = nil
		if a != nil {
			buckets[k] = a.buckets[k]
		}
		complete = complete && buckets[k] != nil
	}
	return complete
}

// formerBucket returns a bucket left from a removed quota, or nil.
func (e *Enforcer) formerBucket(user, clientID string, k Kind) *bucket {
	if e.meters[k].buckets == 0 {
		return nil
	}
	for _, s := range []ownerType{ownerPair, ownerUser, ownerClient} {
		if a := e.accounts.get(s.of(user, clientID)); a != nil && a.buckets[k] != nil {
			return a.buckets[k]
		}
	}
	return nil
}

// bind returns a client's buckets, creating any that are missing.
func (e *Enforcer) bind(user, clientID string) (buckets [kinds]*bucket) {
	e.mu.RLock()
	complete := e.findBuckets(user, clientID, &buckets)
	e.mu.RUnlock()
	if complete {
		return buckets
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for k, by := range e.matchClient(user, clientID) {
		if by != nil {
			buckets[k] = e.ensureBucket(e.model.ownerFor(by.owner, user, clientID), by, Kind(k))
		}
	}
	return buckets
}

// ensureBucket returns owner's bucket, creating it if necessary. by is the account whose
// quota applies. If by is a default and Options.ClientMemory is used up, it returns the
// default's shared overflow bucket. The caller holds mu.
func (e *Enforcer) ensureBucket(owner kafka.Entity, by *account, k Kind) *bucket {
	a := e.accounts.get(owner)
	if a == nil {
		if e.accounts.unconfigured() < e.options.maxUnconfigured() || !hasDefault(by.owner) {
			a = e.accounts.create(owner, e.model.levelOf(owner))
		} else {
			a = by
			a.tracked = k != Connection
		}
	}
	if a.buckets[k] == nil {
		e.updateBucket(a, k, e.ticksOf(time.Now()))
	}
	return a.buckets[k]
}

// updateBucket sets a bucket to its effective limit, creating it if necessary. The
// caller holds mu.
func (e *Enforcer) updateBucket(a *account, k Kind, now int64) {
	rule := e.model.rules[k]
	by, rate := e.matchOwner(a.owner, k), unlimited
	if by != nil {
		rate = by.limits[k]
	}
	b := a.buckets[k]
	if b == nil {
		b = newFullBucket(e.meters[k], rate, rule, now)
		b.backdate(time.Minute) // the request that creates it is charged at its arrival time
		a.buckets[k] = b
		e.meters[k].buckets++
	}
	b.setLimit(rate, rule, now)
	if by != nil {
		b.setLevel(by.level)
	}
}

// Entity returns the owner of the bucket that caused t, which must mute. It is zero
// if the quota has been removed since.
func (c *Client) Entity(t Throttle) kafka.Entity {
	e := c.enforcer
	e.mu.RLock()
	defer e.mu.RUnlock()
	if by := e.matchClient(c.user, c.clientID)[t.source().kind()]; by != nil {
		return e.model.ownerFor(by.owner, c.user, c.clientID)
	}
	return kafka.Entity{}
}
