package tenant

import (
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/limit"
	"kaasd/internal/limit/turns"
	"kaasd/internal/metric/series"
)

// maxIdle bounds the users that hold nothing and are kept only for their counters.
const maxIdle = 4096

// unbounded is the largest amount of a resource. Sums of it do not overflow.
const unbounded = 1 << 60

// Ledger holds the accounts of all tenants of one broker. It is safe for concurrent use.
type Ledger struct {
	log        *zap.Logger
	logLimiter limit.LogLimiter
	pots       [NumResources]pot
	unfair     atomic.Bool
	cluster    atomic.Pointer[Cluster]  // nil on a single node
	holders    atomic.Int32             // tenants with any Holding; written under mu
	storers    atomic.Int32             // tenants that hold Storage
	keepers    atomic.Pointer[[]keeper] // replaced, never modified

	mu       sync.Mutex
	policy   Policy
	accounts map[Name]*account
	holdings map[*Holding]struct{}

	warnedLimits int64 // see WarnAboutStorageLimits
}

// pot is the broker-wide state of one resource.
type pot struct {
	total     atomic.Int64
	budget    atomic.Pointer[Budget] // nil if the resource has none
	reserving sync.Mutex             // makes a check and its addition one step
}

// Budget is how much of a resource all tenants together may hold.
type Budget struct {
	Size      int64
	Overdraft limit.Overdraft
}

// account is the state of one tenant.
type account struct {
	name       Name
	pool       atomic.Pointer[Pool] // nil for a user, or for a pool that left the policy
	used       [NumResources]atomic.Int64
	rejections [NumResources]atomic.Int64
	traffic    [numTraffic]atomic.Int64
	waits      turns.Waits
	abandoned  [numWaitCauses]atomic.Int64
	allowance  allowance
	// The Storage of the Holdings that have left since UpdateKeptLimits last looked.
	departedStorage atomic.Int64

	lastRejected [NumResources]atomic.Pointer[rejectedGrowth]
	// What a pool holds on other brokers, and a lower bound for its total. See Cluster.
	elsewhere, minTotal [NumResources]atomic.Int64
	// The largest batch of a pool that another broker has recently rejected.
	storageWantedElsewhere atomic.Int64

	// Guarded by Ledger.mu.
	holdings  int
	idleSince time.Time // when the last Holding left

	// When it first had series, unless it competes for them. Guarded by the mu of the ledger's one Collector.
	shownSince time.Time
}

// New returns a Ledger without pools and budgets.
func New(log *zap.Logger) *Ledger {
	return &Ledger{log: log.Named("tenant"), accounts: map[Name]*account{}, holdings: map[*Holding]struct{}{}}
}

// SetPolicy activates a policy, and moves all state to the tenants that own it now.
func (l *Ledger) SetPolicy(p Policy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	sameOwners := p.Ownership != "" && p.Ownership == l.policy.Ownership
	l.policy = p
	l.unfair.Store(p.Unfair)
	kept := make(map[*account]bool, len(p.Pools))
	for i := range p.Pools {
		a := l.account(Name{Pool: p.Pools[i].Name})
		a.pool.Store(&p.Pools[i])
		kept[a] = true
	}
	if sameOwners {
		return
	}
	for h := range l.holdings {
		l.place(h)
	}
	for name, a := range l.accounts {
		if name.Pool != "" && !kept[a] {
			delete(l.accounts, name)
		}
	}
}

// SetBudget sets the budget of a resource. Without one, only the pools' limits apply.
func (l *Ledger) SetBudget(r Resource, b Budget) { l.pots[r].budget.Store(&b) }

// BudgetSize returns the size of a resource's budget, or 0 if it has none.
func (l *Ledger) BudgetSize(r Resource) int64 {
	if budget := l.pots[r].budget.Load(); budget != nil {
		return budget.Size
	}
	return 0
}

// SetFree sets the budget of a resource to what is held plus free. It is for a resource
// that others use too, such as a disk.
func (l *Ledger) SetFree(r Resource, free int64) {
	l.SetBudget(r, Budget{Size: l.Total(r) + min(max(free, 0), unbounded)})
}

// Total returns how much of r all tenants hold.
func (l *Ledger) Total(r Resource) int64 { return l.pots[r].total.Load() }

// Largest returns the tenant that holds the most of r, and how much that is.
func (l *Ledger) Largest(r Resource) (name Name, used int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.accounts {
		if n := a.used[r].Load(); n > used {
			name, used = a.name, n
		}
	}
	return name, used
}

// isShared reports whether the fair rule applies to a tenant's use of r. Storage is shared
// only with a tenant that has some, because a mistyped name is enough to create a topic.
func (l *Ledger) isShared(a *account, r Resource) bool {
	if l.unfair.Load() {
		return false
	}
	if r != Storage {
		return l.holders.Load() > 1
	}
	others := l.storers.Load()
	if a.used[Storage].Load() > 0 {
		others--
	}
	return others > 0
}

// use changes how much of r a tenant holds.
func (l *Ledger) use(a *account, r Resource, n int64) {
	used := a.used[r].Add(n)
	if r != Storage || a.name.IsZero() {
		return
	}
	switch before := used - n; {
	case before <= 0 && used > 0:
		l.storers.Add(1)
	case before > 0 && used <= 0:
		l.storers.Add(-1)
	}
}

// account returns the account of a tenant, creating it if necessary. The caller holds l.mu.
func (l *Ledger) account(name Name) *account {
	a := l.accounts[name]
	if a != nil {
		return a
	}
	if len(l.accounts) >= 2*(int(l.holders.Load())+len(l.policy.Pools))+maxIdle {
		l.dropIdle(time.Now())
	}
	a = &account{name: name}
	l.accounts[name] = a
	return a
}

// dropIdle forgets the users that have held nothing since before. The caller holds l.mu.
func (l *Ledger) dropIdle(before time.Time) {
	for name, a := range l.accounts {
		if name.Pool == "" && a.holdings == 0 && !a.idleSince.After(before) {
			delete(l.accounts, name)
		}
	}
}

// liveAccounts returns the pools, and the users that hold something or did so recently.
func (l *Ledger) liveAccounts() []*account {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropIdle(time.Now().Add(-series.Hold))
	all := make([]*account, 0, len(l.accounts))
	for _, a := range l.accounts {
		all = append(all, a)
	}
	return all
}

// place moves h to the account of its tenant under the current policy. The caller holds l.mu.
func (l *Ledger) place(h *Holding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	name, unlimited := l.policy.resolve(h.name, h.isTopic, h.owner)
	h.unlimited.Store(unlimited)
	from, to := h.account.Load(), l.account(name)
	if from == to {
		return
	}
	if from != nil {
		l.count(h, from, -1)
	}
	l.count(h, to, 1)
	h.account.Store(to)
}

// count adds h to an account or, with a sign of -1, removes it. The caller holds l.mu and h.mu.
func (l *Ledger) count(h *Holding, a *account, sign int) {
	for r, n := range h.held {
		if n != 0 {
			l.use(a, Resource(r), int64(sign)*n)
		}
	}
	if sign < 0 {
		a.departedStorage.Add(h.held[Storage])
	}
	if h.isStatus {
		a.allowance.connections.Add(int64(sign))
		l.pots[Connections].total.Add(int64(sign))
	}
	wasIdle := a.holdings == 0
	a.holdings += sign
	if !a.name.IsZero() && wasIdle != (a.holdings == 0) {
		l.holders.Add(int32(sign))
	}
	if a.holdings == 0 {
		a.idleSince = time.Now()
	}
}
