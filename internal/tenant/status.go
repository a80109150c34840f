package tenant

import (
	"slices"
	"time"

	"kaasd/internal/limit/turns"
)

// Status is a snapshot of one tenant on this broker.
type Status struct {
	Name     Name
	Observe  bool
	Used     Amounts // adds up over brokers; in a cluster, only the controller shows the partitions
	Total    Amounts // what Limits apply to; includes other brokers while any pool has a cluster-wide limit
	Limits   Amounts // of the policy; 0 is none
	Fair     Amounts // the most that each fair budget allows now; 0 where that rule is off
	Counters Counters
	Waiting  turns.Waiting
	// StatusConnections are in the status allowance, and not in Used.
	StatusConnections int64
	// RejectedBy names the Cause that made a request fail within the last minute, or is empty.
	RejectedBy [NumResources]string
	// UnfitBatch is the size of the last rejected batch for as long as the tenant's limit or fair
	// limit on storage would reject it again, and otherwise 0.
	UnfitBatch int64
}

// NearFairLimit returns the fair limit on r once the tenant holds half of it, unless its own limit
// stops it first. Otherwise it returns 0.
func (s *Status) NearFairLimit(r Resource) int64 {
	fair := s.Fair[r]
	stopsEarlier := s.Limits[r] > 0 && s.Limits[r] <= fair && !s.Observe
	if stopsEarlier || 2*s.Used[r] < fair {
		return 0
	}
	return fair
}

// Counters are the cumulative counts of a tenant.
type Counters struct {
	Rejections                  Amounts // including those that were only observed
	ProducedBytes, FetchedBytes int64
	RequestTime                 time.Duration
	Waited                      [turns.NumCauses]time.Duration
	Abandoned                   [numWaitCauses]int64
}

// Plus returns the sum of two Counters.
func (c Counters) Plus(other Counters) Counters { return c.add(other, 1) }

// Minus returns the difference of two Counters.
func (c Counters) Minus(other Counters) Counters { return c.add(other, -1) }

func (c Counters) add(other Counters, sign int64) Counters {
	for r, n := range other.Rejections {
		c.Rejections[r] += sign * n
	}
	for cause, d := range other.Waited {
		c.Waited[cause] += time.Duration(sign) * d
	}
	for cause, n := range other.Abandoned {
		c.Abandoned[cause] += sign * n
	}
	c.ProducedBytes += sign * other.ProducedBytes
	c.FetchedBytes += sign * other.FetchedBytes
	c.RequestTime += time.Duration(sign) * other.RequestTime
	return c
}

// Tenants returns the pools, and the users that hold something or did so recently, by name.
func (l *Ledger) Tenants() []Status {
	accounts := l.liveAccounts()
	slices.SortFunc(accounts, func(a, b *account) int { return a.name.Compare(b.name) })
	all := make([]Status, len(accounts))
	for i, a := range accounts {
		all[i] = l.status(a)
	}
	return all
}

// Pool returns one pool without visiting the other tenants, or zero values if it is unknown.
func (l *Ledger) Pool(name string) Status { return l.statusOf(Name{Pool: name}) }

// User returns the status of a user's clients that are in no pool, or the zero value if it has none.
func (l *Ledger) User(name string) Status { return l.statusOf(Name{User: name}) }

func (l *Ledger) statusOf(name Name) Status {
	l.mu.Lock()
	a := l.accounts[name]
	l.mu.Unlock()
	if a == nil {
		return Status{}
	}
	return l.status(a)
}

// rejectedBy returns the value of Status.RejectedBy. A fetch without a session succeeds, so
// those resources have none.
func (a *account) rejectedBy(r Resource) string {
	last := a.lastRejected[r].Load()
	if last == nil || time.Since(last.at) >= wantedFor || r.rejectedAs() == FetchSessions {
		return ""
	}
	return last.cause.String()
}

func (l *Ledger) status(a *account) Status {
	s := Status{Name: a.name, Counters: Counters{
		ProducedBytes: a.traffic[ProducedBytes].Load(),
		FetchedBytes:  a.traffic[FetchedBytes].Load(),
		RequestTime:   time.Duration(a.traffic[requestNanos].Load()),
	}}
	for c := range turns.NumCauses {
		s.Counters.Waited[c] = a.waits.Waited(c).Total
	}
	for c := range numWaitCauses {
		s.Counters.Abandoned[c] = a.abandoned[c].Load()
	}
	s.Waiting = a.waits.Longest()
	s.StatusConnections = a.allowance.connections.Load()
	if pool := a.pool.Load(); pool != nil {
		s.Limits = pool.Limits
		s.Observe = pool.Observe
	}
	for r := range NumResources {
		s.Used[r] = a.used[r].Load()
		s.Total[r] = a.total(r)
		s.RejectedBy[r] = a.rejectedBy(r)
		s.Counters.Rejections[r] = a.rejections[r].Load()
		s.Fair[r], _ = l.fairPart(a, r)
	}
	if last := a.lastRejected[Storage].Load(); last != nil {
		if j := l.probe(a, true, Storage, last.amount, 0, 0); j.Enforced() && j.Cause != Full {
			s.UnfitBatch = last.amount
		}
	}
	if c := l.cluster.Load(); c != nil && !c.peers.IsController() {
		s.Used[Partitions] = 0
	}
	return s
}

// Budgets returns how much of each resource all tenants hold, and the size of its budget,
// which is 0 if it has none.
func (l *Ledger) Budgets() (used, sizes Amounts) {
	for r := range NumResources {
		used[r] = l.Total(r)
		sizes[r] = l.BudgetSize(r)
	}
	return used, sizes
}
