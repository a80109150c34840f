package turns

import (
	"slices"
	"sort"
	"time"
)

const (
	// maxCredit is how much unused time a tenant keeps. It covers a quiet tenant's burst of requests.
	maxCredit = 2 * time.Millisecond

	// maxWeightRatio bounds the effect of weights, so that a light tenant's heartbeats stay in time.
	maxWeightRatio = 10
)

// account is a tenant's use of the CPU.
type account struct {
	tenant      Tenant
	conns       int
	used        time.Duration // on the scale of fairQueue.clock; constant while in fairQueue.waiting
	first, last *Conn         // that wait
}

// fairQueue orders connections by start-time fair queuing: the tenant that has used the least time
// for its weight is next, and each tenant's connections keep their order.
type fairQueue struct {
	waiting  []*account    // by descending use, so the next one is last
	clock    time.Duration // the highest use with which a tenant has left the queue
	heaviest float64       // the highest weight since the queue was last empty
}

// pass charges conn for a turn without a wait, unless its tenant waits or is ahead of the others.
func (q *fairQueue) pass(conn *Conn) bool {
	a := conn.account
	if a.first != nil || a.used > q.clock+Slice {
		return false
	}
	q.limitCredit(a)
	q.charge(conn)
	return true
}

func (q *fairQueue) push(conn *Conn) {
	a := conn.account
	if a.first != nil {
		a.last.next = conn
		a.last = conn
		return
	}
	if len(q.waiting) == 0 {
		q.heaviest = 0
	}
	q.heaviest = max(q.heaviest, a.tenant.Weight)
	a.first, a.last = conn, conn
	q.limitCredit(a)
	q.insert(a)
}

// peek returns the next connection, or nil.
func (q *fairQueue) peek() *Conn {
	if len(q.waiting) == 0 {
		return nil
	}
	return q.waiting[len(q.waiting)-1].first
}

// pop removes and charges the next connection. There must be one.
func (q *fairQueue) pop() *Conn {
	conn := q.peek()
	a := conn.account
	q.waiting = slices.Delete(q.waiting, len(q.waiting)-1, len(q.waiting))
	q.clock = max(q.clock, a.used)
	q.charge(conn)
	a.first = conn.next
	conn.next = nil
	if a.first == nil {
		a.last = nil
	} else {
		q.insert(a)
	}
	return conn
}

func (q *fairQueue) insert(a *account) {
	at := sort.Search(len(q.waiting), func(i int) bool { return q.waiting[i].used <= a.used })
	q.waiting = slices.Insert(q.waiting, at, a)
}

func (q *fairQueue) limitCredit(a *account) { a.used = max(a.used, q.clock-maxCredit) }

func (q *fairQueue) charge(conn *Conn) {
	factor := min(max(q.heaviest/conn.account.tenant.Weight, 1), maxWeightRatio)
	conn.account.used += time.Duration(float64(conn.cost) * factor)
}
