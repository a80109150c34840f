package tenant

import (
	"sync/atomic"
	"time"

	"kaasd/internal/limit"
)

// The status allowance lets the members of a stored tenant find out which limit it has reached.
// It is a few connections and a little request time on each broker, outside the tenant's limits.
// Package handlers/request decides which requests may use it.
const (
	// MaxStatusConnections is the number of connections in one tenant's allowance.
	MaxStatusConnections = 8

	statusTimeDivisor = 100 // 1% of one thread
	statusTimeBurst   = time.Second
	// statusRequestCost is added to each request. It bounds the commits and the calls to etcd,
	// whose waits are not request time.
	statusRequestCost = time.Millisecond

	// connectionsPerKept is how many ordinary connections keep one free for the allowance. With
	// a fixed number, a small tenant could not use the last connections of the broker.
	connectionsPerKept = 8
)

// allowance is what one tenant uses of its status allowance.
type allowance struct {
	connections atomic.Int64              // written under Ledger.mu; not in account.used
	paidAt      atomic.Pointer[time.Time] // when the used request time has been earned back
}

func (a *allowance) hasTime(now time.Time) bool {
	paidAt := a.paidAt.Load()
	return paidAt == nil || paidAt.Sub(now) < statusTimeBurst*statusTimeDivisor
}

func (a *allowance) charge(d time.Duration, now time.Time) {
	for {
		from := now
		old := a.paidAt.Load()
		if old != nil && old.After(now) {
			from = *old
		}
		if a.paidAt.CompareAndSwap(old, new(from.Add(d*statusTimeDivisor))) {
			return
		}
	}
}

func (a *account) isStored() bool {
	pool := a.pool.Load()
	return pool != nil && pool.Stored
}

func keptBy(ordinary int64) int64 { return min(ordinary/connectionsPerKept, MaxStatusConnections) }

// keptForStatus returns how many more connections must stay free if the tenant opens n ordinary
// ones. The allowance thus comes out of its own fair limit, and not out of its neighbors' part.
func (a *account) keptForStatus(n int64) int64 {
	if !a.isStored() {
		return 0
	}
	open := a.allowance.connections.Load()
	kept := max(keptBy(a.used[Connections].Load()+n), open)
	return kept - open + limit.FairReserve(kept)
}

// OpenStatus returns the Holding of a connection in the status allowance, or nil if the owner's
// tenant has none left.
func (l *Ledger) OpenStatus(owner Owner, now time.Time) *Holding {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	name, _ := l.policy.resolve("", false, owner)
	a := l.accounts[name]
	if a == nil || !a.isStored() || !a.allowance.hasTime(now) || !l.fitsStatusConnection(a) {
		return nil
	}
	h := &Holding{ledger: l, owner: owner, isStatus: true}
	l.holdings[h] = struct{}{}
	l.place(h)
	return h
}

func (l *Ledger) fitsStatusConnection(a *account) bool {
	ordinary := a.used[Connections].Load()
	wanted := a.allowance.connections.Load() + 1
	if wanted > MaxStatusConnections {
		return false
	}
	// What the tenant has kept free stays its own, even if neighbors have lowered its fair limit since.
	size := l.BudgetSize(Connections)
	if wanted <= keptBy(ordinary) || size == 0 || !l.isShared(a, Connections) {
		return true
	}
	return l.Total(Connections)+1+limit.FairReserve(ordinary+wanted) <= size
}

// IsStatus reports whether h is from OpenStatus.
func (h *Holding) IsStatus() bool { return h != nil && h.isStatus }

// AdmitStatusRequest reports whether the allowance has time for another request on the
// connection h. CountRequestTime charges that time.
func (h *Holding) AdmitStatusRequest(now time.Time) bool {
	a := h.account.Load()
	if !a.isStored() || !a.allowance.hasTime(now) {
		return false
	}
	a.allowance.charge(statusRequestCost, now)
	return true
}
