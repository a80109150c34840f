package mempool

import "net/netip"

// Owner is the unit of fair sharing. All with the same Tenant count as one toward others.
type Owner struct {
	Tenant  string // may be empty
	Name    string
	Network netip.Prefix // for clients without a name
}

// account aggregates the reservations of one owner.
type account struct {
	held         int64
	reservations int
	waiting      []*Reservation // sorted by seq
	share        *share         // its tenant's, or alone
	alone        share
	passed       int // grants in a row that have overtaken
}

// share aggregates the accounts of one tenant, or is that of an owner without a tenant.
type share struct {
	held     int64
	small    int64 // of held, in reservations that are not large
	accounts int

	// For overtake.go.
	timedOut  bool
	overtakes int // that new reservations may still take
}

func (p *Pool) openAccount(o Owner) *account {
	a := reuse(&p.free)
	a.share = &a.alone
	if o.Tenant != "" {
		if p.tenants[o.Tenant] == nil {
			p.tenants[o.Tenant] = reuse(&p.freeShares)
		}
		a.share = p.tenants[o.Tenant]
	}
	a.share.accounts++
	p.accounts[o] = a
	return a
}

// closeAccount recycles an account without reservations.
func (p *Pool) closeAccount(o Owner, a *account) {
	delete(p.accounts, o)
	p.free = append(p.free, a)
	a.share.accounts--
	a.alone = share{}
	a.passed = 0
	if o.Tenant != "" && a.share.accounts == 0 {
		delete(p.tenants, o.Tenant)
		*a.share = share{}
		p.freeShares = append(p.freeShares, a.share)
	}
}

// reuse takes a value from a free list, or allocates one.
func reuse[T any](free *[]*T) *T {
	last := len(*free) - 1
	if last < 0 {
		return new(T)
	}
	value := (*free)[last]
	*free = (*free)[:last]
	return value
}
