package policy

import (
	"crypto/sha256"
	"fmt"

	"kaasd/internal/tenant"
)

// Tenants returns the rules for what tenants hold. A stored tenant owns the names with its
// prefix. Another topic belongs to the first pool whose topics match it. All remaining state
// belongs to the pool of its creator, unless that is a namespace.
func (p *Policy) Tenants() tenant.Policy {
	pools := make([]tenant.Pool, len(p.Pools))
	topics := newPatternIndex()
	for i, pool := range p.Pools {
		pools[i] = tenant.Pool{Name: pool.Name, Limits: pool.Max, Weight: pool.Weight, Observe: pool.Observe, Stored: pool.Stored != nil}
		if pool.Stored == nil {
			topics.add(i, pool.Topics)
		} else {
			pools[i].IsNamespace = pool.Stored.Names != nil
			pools[i].HasTotalRetention = pool.Stored.TotalRetention > 0
		}
	}
	clients, exempt := NewPoolIndex(p), p.Exempt
	match := func(topic string, owner tenant.Owner) (int, bool) {
		if topic != "" {
			if pool, found := firstInAll([]positions{topics.find(topic)}); found {
				return pool, false
			}
		}
		if owner.IsZero() {
			return -1, false
		}
		if exempt.Matches(owner.User, owner.ClientID) {
			return -1, true
		}
		if pool, found := clients.Find(owner.User, owner.ClientID); found {
			return pool, false
		}
		return -1, false
	}
	ownerOf := func(name string) (int, bool) { return storedPosition(p.Stored, p.Stored.OfName(name)) }
	return tenant.Policy{Pools: pools, OwnerOf: ownerOf, Match: match, Unfair: p.UnfairBudgets, Ownership: p.ownership()}
}

// ownership returns a digest of everything by which Tenants assigns state.
func (p *Policy) ownership() string {
	digest := sha256.New()
	fmt.Fprintf(digest, "%q %q", p.Exempt, p.Stored.SuperUsers())
	for _, pool := range p.Pools {
		isStored := pool.Stored != nil
		isNamespace := isStored && pool.Stored.Names != nil
		fmt.Fprintf(digest, "%q %q %q %t %t", pool.Name, pool.Selector, pool.Topics, isStored, isNamespace)
	}
	return string(digest.Sum(nil))
}
