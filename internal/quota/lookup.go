package quota

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// findBuckets looks up a client's buckets and reports whether all required ones exist. A
// client whose quota was removed keeps its former bucket, which continues to count
// usage. The caller holds mu.
func (e *Enforcer) findBuckets(user, clientID string, buckets *[model.Kinds]*bucket.Bucket) (complete bool) {
	complete = true
	for k, by := range e.matchClient(user, clientID) {
		if by == nil {
			buckets[k] = e.formerBucket(user, clientID, model.Kind(k))
			continue
		}
		a := by
		if l := &e.model.Levels[by.level]; !l.OwnsBucket() {
			a = e.accounts.get(l.OwnerFor(by.owner, user, clientID))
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
func (e *Enforcer) formerBucket(user, clientID string, k model.Kind) *bucket.Bucket {
	if e.meters[k].Buckets == 0 {
		return nil
	}
	for _, s := range []model.OwnerType{model.OwnerPair, model.OwnerUser, model.OwnerClient} {
		if a := e.accounts.get(s.Of(user, clientID)); a != nil && a.buckets[k] != nil {
			return a.buckets[k]
		}
	}
	return nil
}

// bind returns a client's buckets and the limits of its observed quotas, creating any that are missing.
func (e *Enforcer) bind(user, clientID string) (buckets [model.Kinds]*bucket.Bucket, observed sharedLimits) {
	e.mu.RLock()
	complete := e.findBuckets(user, clientID, &buckets)
	for k := range observed {
		observed[k] = e.bindObserved(user, clientID, model.Kind(k))
	}
	e.mu.RUnlock()
	if complete {
		return buckets, observed
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for k, by := range e.matchClient(user, clientID) {
		if by != nil {
			buckets[k] = e.ensureBucket(e.model.OwnerFor(by.owner, user, clientID), by, model.Kind(k))
		}
	}
	return buckets, observed
}

// ensureBucket returns owner's bucket, creating it if necessary. by is the account whose
// quota applies. If by is a default and Options.ClientMemory is used up, it returns the
// default's shared overflow bucket. The caller holds mu.
func (e *Enforcer) ensureBucket(owner kafka.Entity, by *account, k model.Kind) *bucket.Bucket {
	a := e.accounts.get(owner)
	if a == nil {
		if e.accounts.unconfigured() < e.options.maxUnconfigured() || !model.HasDefault(by.owner) {
			a = e.accounts.create(owner, e.model.LevelOf(owner))
		} else {
			a = by
			a.tracked = k != model.Connection
		}
	}
	if a.buckets[k] == nil {
		e.updateBucket(a, k, e.ticksOf(time.Now()))
	}
	return a.buckets[k]
}

// updateBucket sets a bucket to its effective limit, creating it if necessary. The
// caller holds mu.
func (e *Enforcer) updateBucket(a *account, k model.Kind, now int64) {
	rule := e.model.Rules[k]
	by, rate := e.matchOwner(a.owner, k), model.Unlimited
	if by != nil {
		rate = by.limits[k]
	}
	if by != nil && (e.base.longestBurst > 0 || len(e.expiring) > 0) {
		v, key := e.present(), &e.model.Keys[k]
		l := v.layersOf(by.owner, by.override)
		x := l.own(key)
		rule = rule.WithBurst(v.burstOf(x, key))
		if x.end != nil {
			rule.EndsAt = x.end.deadline
		}
	}
	b := a.buckets[k]
	if b == nil {
		b = bucket.New(e.meters[k], rate, rule, now)
		b.Backdate(time.Minute) // the request that creates it is charged at its arrival time
		a.buckets[k] = b
		e.meters[k].Buckets++
	}
	b.SetLimit(rate, rule, now)
	if by != nil {
		b.SetLevel(by.level)
	}
}

// Cause names the limit that caused t, which must mute. It is empty if the limit has been
// removed since.
func (c *Client) Cause(t bucket.Throttle) string {
	if l := c.record.State.binding.Load().limitOf(t.Source()); l != nil {
		return l.String()
	}
	e := c.enforcer
	e.mu.RLock()
	defer e.mu.RUnlock()
	if by := e.matchClient(c.user, c.clientID)[t.Source().Kind()]; by != nil {
		return e.model.OwnerFor(by.owner, c.user, c.clientID).String()
	}
	return ""
}
