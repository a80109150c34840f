package policy

import (
	"slices"

	"kaasd/internal/tenant/stored"
)

// WithStored returns the policy of a file together with what the metadata log stores. Each
// stored tenant becomes a pool, at its position in the set and so before the file's pools. It
// replaces a pool with its name; see Replaced.
func (p *Policy) WithStored(set *stored.Set) *Policy {
	merged := *p
	merged.Stored = set
	merged.Pools = make([]Pool, 0, len(set.All())+len(p.Pools))
	for _, t := range set.All() {
		merged.Pools = append(merged.Pools, poolOf(t))
	}
	for _, pool := range p.Pools {
		if set.Get(pool.Name) == nil {
			merged.Pools = append(merged.Pools, pool)
		}
	}
	total := set.Total()
	if total.Produce > 0 {
		merged.Broker.Produce = total.Produce
	}
	if total.Fetch > 0 {
		merged.Broker.Fetch = total.Fetch
	}
	if total.HasMode {
		merged.Broker.Observe = total.Observe
	}
	return &merged
}

// Replaced returns the names of the file's pools that stored tenants have too.
func (p *Policy) Replaced(set *stored.Set) (names []string) {
	for _, pool := range p.Pools {
		if set.Get(pool.Name) != nil {
			names = append(names, pool.Name)
		}
	}
	return names
}

// HasPool reports whether a pool has a name.
func (p *Policy) HasPool(name string) bool {
	return slices.ContainsFunc(p.Pools, func(pool Pool) bool { return pool.Name == name })
}

func poolOf(t *stored.Tenant) Pool {
	pool := Pool{Name: t.Name, Stored: t, Limits: t.Limits}
	for _, user := range t.Users {
		pool.Users = append(pool.Users, Pattern(user))
	}
	if t.Prefix != "" {
		pool.Topics = []Pattern{Pattern(t.Prefix + "*")}
	}
	return pool
}

// storedPosition returns the position of the pool of t, which is in set or nil.
func storedPosition(set *stored.Set, t *stored.Tenant) (int, bool) {
	if t == nil {
		return -1, false
	}
	return set.Position(t.Name)
}
