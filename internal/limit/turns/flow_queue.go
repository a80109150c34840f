package turns

import "time"

// byteCost puts bytes on the scale of a fairQueue, so that maxCredit is 1 MB and a Slice is 100 kB.
// Twice the cost would halve both, and so what a quiet tenant may upload without a wait. The limits of a
// connQueue are multiples of it, and would stay the same in bytes.
const byteCost = 2 * time.Nanosecond

func costOf(bytes int64) time.Duration { return time.Duration(bytes) * byteCost }

// Ticket is a request's place in a FlowQueue or a ByteQueue.
type Ticket struct{ conn *Conn }

func newTicket(flow *Flow, bytes int64) Ticket {
	return Ticket{&Conn{flow: flow, cost: costOf(bytes), wake: make(chan struct{})}}
}

// Turn is closed when the request may go.
func (t Ticket) Turn() <-chan struct{} { return t.conn.wake }

// Bytes returns the size of the request.
func (t Ticket) Bytes() int64 { return int64(t.conn.cost / byteCost) }

func (t Ticket) waits() bool {
	select {
	case <-t.Turn():
		return false
	default:
		return true
	}
}

// FlowQueue divides the bytes of one tenant equally among its connections. Its owner decides when the
// tenant has room. The zero value is empty. It is not safe for concurrent use.
//
// A Flow may have one request in a queue at a time. A nil Flow is a connection with a single request.
type FlowQueue struct{ queue connQueue }

// Len returns the number of requests that wait.
func (q *FlowQueue) Len() int { return q.queue.len() }

// Charge counts a request for which the tenant has room.
func (q *FlowQueue) Charge(flow *Flow, bytes int64) { q.queue.charge(flow, costOf(bytes)) }

// Pass reports whether a request may go although the tenant has no room, and if so counts it. That is
// true of a connection that uses less than those that wait. Until the next call of Charge, Next or
// Repay, at most 1 MiB passes.
func (q *FlowQueue) Pass(flow *Flow, bytes int64) bool { return q.queue.pass(flow, costOf(bytes)) }

// Repay tells of progress that leaves the tenant far from having room. It earns credit as turns would,
// and requests that can then pass have their turn.
func (q *FlowQueue) Repay(bytes int64) { q.queue.repay(costOf(bytes)) }

// Push makes a request wait.
func (q *FlowQueue) Push(flow *Flow, bytes int64) Ticket {
	t := newTicket(flow, bytes)
	q.queue.push(t.conn)
	return t
}

// Next gives a request its turn. There must be one.
func (q *FlowQueue) Next() Ticket {
	conn := q.queue.pop()
	close(conn.wake)
	return Ticket{conn}
}

// Cancel removes a request without a charge, and returns false if it has had its turn. Call it at most once.
func (q *FlowQueue) Cancel(t Ticket) bool {
	if !t.waits() {
		return false
	}
	q.queue.remove(t.conn)
	return true
}
