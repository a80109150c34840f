package turns

import (
	"maps"
	"time"
)

const (
	// byteCost puts bytes on the scale of a fairQueue, so that maxCredit is 1 MB.
	byteCost = 2 * time.Nanosecond

	// A ByteQueue forgets a tenant that has sent nothing for forgetAfter, which it checks every
	// second. Tenants beyond maxTenants share one part.
	forgetAfter = 30 * time.Second
	maxTenants  = 4096
)

// ByteQueue orders requests by their bytes as CPU does by their time: tenants get their parts by
// weight, and a tenant's small requests go first. Its owner decides when the next one may go.
// It is not safe for concurrent use.
type ByteQueue struct {
	epoch    time.Time
	swept    time.Duration // since epoch
	accounts map[Tenant]*account
	queue    fairQueue
}

// Ticket is a request's place in a ByteQueue.
type Ticket struct{ conn *Conn }

// Turn is closed when Next has reached the request.
func (t Ticket) Turn() <-chan struct{} { return t.conn.wake }

// NewByteQueue returns an empty queue.
func NewByteQueue(now time.Time) *ByteQueue {
	return &ByteQueue{epoch: now, accounts: map[Tenant]*account{}}
}

// Note records that a tenant is active. Call it for each request, before Pass and Push.
func (q *ByteQueue) Note(t Tenant, now time.Time) {
	at := now.Sub(q.epoch)
	if at-q.swept >= time.Second {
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

// Pass charges for a request that need not wait, because its tenant uses less than those that do.
// While Next is not called, about 1 MB of each tenant passes.
func (q *ByteQueue) Pass(t Tenant, bytes int64) bool {
	return q.queue.pass(&Conn{account: q.account(t), cost: time.Duration(bytes) * byteCost})
}

// Push makes a request wait.
func (q *ByteQueue) Push(t Tenant, bytes int64) Ticket {
	conn := &Conn{account: q.account(t), cost: time.Duration(bytes) * byteCost, wake: make(chan struct{})}
	q.queue.push(conn)
	return Ticket{conn}
}

// Next gives a request its turn, and returns its size. The queue must not be Empty.
func (q *ByteQueue) Next() (bytes int64) {
	conn := q.queue.pop()
	close(conn.wake)
	return int64(conn.cost / byteCost)
}

// Cancel removes a request without a charge, unless it has had its turn. Call it at most once.
func (q *ByteQueue) Cancel(t Ticket) {
	select {
	case <-t.Turn():
	default:
		q.queue.remove(t.conn)
	}
}
