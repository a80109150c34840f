package mempool

import "time"

// Every reclaimed request costs a response, so each pass is limited.
const (
	// ReclaimUnfairBytes is the limit for owners that hold more than a waiting
	// owner would.
	ReclaimUnfairBytes = 512 << 10
	// ReclaimOldBytes is the limit for other requests older than ReclaimAge.
	ReclaimOldBytes = 128 << 10
	// ReclaimAge exceeds the default fetch.max.wait.ms of 500, so that the
	// ordinary fetches of one owner do not keep interrupting each other.
	ReclaimAge = time.Second
)

// Parked is a snapshot of a reservation whose request waits for an external
// event or for its client. It is safe to use after the reservation is released or reused. The
// zero value is never reclaimed.
type Parked struct {
	pool        *Pool
	reservation *Reservation // only compared
	account     *account
	held        int64
	since       time.Time
}

// Park returns a snapshot of r, which must hold memory.
func (p *Pool) Park(r *Reservation, now time.Time) Parked {
	return Parked{pool: p, reservation: r, account: r.account, held: r.held, since: now}
}

// Reclaimer is one pass over the parked requests of a pool that has waiters.
type Reclaimer struct {
	pool      *Pool
	oldBefore time.Time
	fairShare int64 // the least that a waiting owner holds once it is granted

	// Selected so far. This memory stays reserved until the requests finish.
	overflow    bool
	unfair, old int64
	byAccount   map[*account]int64
}

// NewReclaimer starts a pass.
func (p *Pool) NewReclaimer(now time.Time) *Reclaimer {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := &Reclaimer{pool: p, oldBefore: now.Add(-ReclaimAge), fairShare: p.limit, byAccount: map[*account]int64{}}
	for _, a := range p.accounts {
		if len(a.waiting) > 0 {
			r.fairShare = min(r.fairShare, a.held+a.waiting[0].need)
		}
	}
	return r
}

// Select reports whether a parked request must finish now. The holder of the
// overflow slot always must, because that slot guarantees progress.
func (r *Reclaimer) Select(p Parked) bool {
	if p.pool != r.pool {
		return false
	}
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	switch {
	case r.pool.overflow == p.reservation && !r.overflow:
		r.overflow = true
	case r.unfair < ReclaimUnfairBytes && p.account.held-r.byAccount[p.account]-p.held >= r.fairShare:
		r.unfair += p.held
	case r.old < ReclaimOldBytes && p.since.Before(r.oldBefore):
		r.old += p.held
	default:
		return false
	}
	r.byAccount[p.account] += p.held
	return true
}
