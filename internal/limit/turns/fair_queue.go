package turns

import (
	"slices"
	"sort"
	"sync/atomic"
	"time"
)

const (
	// maxCredit is how much unused time a tenant keeps. It covers a quiet tenant's burst of requests,
	// which would otherwise wait like a flood. A tenant that becomes busy goes ahead of all others until
	// its credit is spent, so their wait grows with it. The value is a guess.
	maxCredit = 2 * time.Millisecond

	// maxWeightRatio bounds the effect of weights, so that a light tenant keeps a usable part. After each
	// of its turns, it waits for up to this many of a heavy tenant's, also with a heartbeat. A lower bound
	// overrides more of the operator's weights. The value is a guess.
	maxWeightRatio = 10

	// maxFactor bounds what a turn is charged, as a multiple of its cost, and so an account's debt: with
	// maxCost, a second. Only client IDs without a login reach it. With a higher bound, each of many busy
	// IDs waits longer. With a lower one, fewer IDs suffice to get more than one tenant's part.
	maxFactor = 100
)

// account is a tenant's use of the CPU or of a ByteQueue.
type account struct {
	tenant Tenant
	conns  int
	used   time.Duration // on the scale of fairQueue.clock; constant while in fairQueue.waiting
	unpaid time.Duration // the last turns of connections that have left, or requests that have passed
	queue  connQueue

	activeAt atomic.Int64 // of its last request, since its owner's epoch
}

// fairQueue orders tenants by start-time fair queuing: the one that has used the least time for its
// weight is next.
type fairQueue struct {
	waiting   []*account    // by descending use, so the next one is last
	clientIDs int           // how many of them have a Tenant.ClientID
	clock     time.Duration // the highest use with which a tenant has left the queue
	heaviest  float64       // the highest weight since the queue was last empty
}

// pass charges conn for a turn without a wait, unless its tenant waits or is ahead of the others.
func (q *fairQueue) pass(conn *Conn) bool {
	a := conn.account
	if a.queue.len() > 0 || a.used > q.clock+Slice {
		return false
	}
	q.limitCredit(a)
	q.charge(conn)
	return true
}

func (q *fairQueue) push(conn *Conn) {
	a := conn.account
	a.queue.push(conn)
	if a.queue.len() > 1 {
		return
	}
	if len(q.waiting) == 0 {
		q.heaviest = 0
	}
	q.heaviest = max(q.heaviest, a.tenant.Weight)
	if a.tenant.ClientID != "" {
		q.clientIDs++
	}
	q.limitCredit(a)
	q.insert(a)
}

// peek returns the next connection, or nil.
func (q *fairQueue) peek() *Conn {
	if len(q.waiting) == 0 {
		return nil
	}
	return q.waiting[len(q.waiting)-1].queue.peek()
}

// pop removes and charges the next connection. There must be one.
func (q *fairQueue) pop() *Conn {
	a := q.waiting[len(q.waiting)-1]
	conn := a.queue.pop()
	q.waiting = slices.Delete(q.waiting, len(q.waiting)-1, len(q.waiting))
	q.clock = max(q.clock, a.used)
	q.charge(conn)
	if a.queue.len() > 0 {
		q.insert(a)
	} else if a.tenant.ClientID != "" {
		q.clientIDs--
	}
	return conn
}

// remove takes out a connection that waits.
func (q *fairQueue) remove(conn *Conn) {
	a := conn.account
	a.queue.remove(conn)
	if a.queue.len() > 0 {
		return
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(other *account) bool { return other == a })
	if a.tenant.ClientID != "" {
		q.clientIDs--
	}
}

func (q *fairQueue) insert(a *account) {
	at := sort.Search(len(q.waiting), func(i int) bool { return q.waiting[i].used <= a.used })
	q.waiting = slices.Insert(q.waiting, at, a)
}

func (q *fairQueue) limitCredit(a *account) { a.used = max(a.used, q.clock-maxCredit) }

func (q *fairQueue) charge(conn *Conn) {
	a := conn.account
	factor := min(max(q.heaviest/a.tenant.Weight, 1), maxWeightRatio)
	if a.tenant.ClientID != "" {
		factor = min(factor*float64(max(q.clientIDs, 1)), maxFactor)
	}
	a.used += time.Duration(float64(conn.cost+a.unpaid) * factor)
	a.unpaid = 0
}
