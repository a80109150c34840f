package turns

import (
	"maps"
	"time"
)

const (
	// A ByteQueue forgets a tenant that has sent nothing for forgetAfter. With less, a tenant that writes
	// seldom finds the queue no longer Shared, and so a long backlog before it. With more, a lone tenant
	// pays for a short backlog longer after the others have left. The value is a guess.
	forgetAfter = 30 * time.Second

	// sweepInterval is how often Note visits all tenants to forget some, which is too slow for each request.
	sweepInterval = time.Second

	// Tenants beyond maxTenants share one part. It bounds the memory and the sweeps that clients can
	// cause by inventing client IDs. The value is a guess.
	maxTenants = 4096
)

// ByteQueue orders requests by their bytes as CPU does by their time: tenants get their parts by
// weight, and each part is divided as in a FlowQueue. Its owner decides when the next one may go.
// It is not safe for concurrent use.
type ByteQueue struct {
	epoch    time.Time
	swept    time.Duration // since epoch
	accounts map[Tenant]*account
	queue    fairQueue
}

// NewByteQueue returns an empty queue.
func NewByteQueue(now time.Time) *ByteQueue {
	return &ByteQueue{epoch: now, accounts: map[Tenant]*account{}}
}

// Note records that a tenant is active. Call it for each request, before Charge, Pass and Push.
func (q *ByteQueue) Note(t Tenant, now time.Time) {
	at := now.Sub(q.epoch)
	if at-q.swept >= sweepInterval {
		q.swept = at
		maps.DeleteFunc(q.accounts, func(_ Tenant, a *account) bool {
			return a.queue.len() == 0 && at-time.Duration(a.activeAt.Load()) >= forgetAfter
		})
	}
	q.account(t).activeAt.Store(int64(at))
}

func (q *ByteQueue) account(t Tenant) *account {
	noRoom := len(q.accounts) >= maxTenants && q.accounts[t] == nil
	if noRoom || t == (Tenant{}) {
		t = Tenant{Weight: 1}
	}
	a := q.accounts[t]
	if a == nil {
		a = &account{tenant: t}
		q.accounts[t] = a
	}
	return a
}

// Shared reports whether several tenants are active.
func (q *ByteQueue) Shared() bool { return len(q.accounts) > 1 }

// Empty reports whether no request waits.
func (q *ByteQueue) Empty() bool { return q.queue.peek() == nil }

// Charge counts a request for which there is room.
func (q *ByteQueue) Charge(t Tenant, flow *Flow, bytes int64) {
	a := q.account(t)
	a.queue.charge(flow, costOf(bytes))
	a.unpaid = 0 // nobody waits for what has passed
}

// Pass reports whether a request may go although there is no room, and if so counts it. That is true
// if its tenant uses less than those that wait, or its connection less than the tenant's others. While
// Next is not called, about 1 MB of each tenant passes for each of these reasons.
func (q *ByteQueue) Pass(t Tenant, flow *Flow, bytes int64) bool {
	a := q.account(t)
	cost := costOf(bytes)
	if q.queue.pass(&Conn{account: a, cost: cost}) {
		a.queue.charge(flow, cost)
		return true
	}
	if !a.queue.pass(flow, cost) {
		return false
	}
	a.unpaid += cost
	return true
}

// Push makes a request wait.
func (q *ByteQueue) Push(t Tenant, flow *Flow, bytes int64) Ticket {
	ticket := newTicket(flow, bytes)
	ticket.conn.account = q.account(t)
	q.queue.push(ticket.conn)
	return ticket
}

// Next gives a request its turn, and returns its size. The queue must not be Empty.
func (q *ByteQueue) Next() (bytes int64) {
	conn := q.queue.pop()
	close(conn.wake)
	return Ticket{conn}.Bytes()
}

// Cancel removes a request without a charge, unless it has had its turn. Call it at most once.
func (q *ByteQueue) Cancel(t Ticket) {
	if t.waits() {
		q.queue.remove(t.conn)
	}
}
