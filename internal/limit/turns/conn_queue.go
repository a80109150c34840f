package turns

import (
	"slices"
	"sort"
	"time"
)

const (
	// maxFlowCredit is how much of its equal part a connection can save. It covers the largest request
	// of a client with default settings, so that a rare large record delays no later ones. With more, a
	// connection that turns busy goes on passing for longer, and uses the overdraft that light ones need.
	maxFlowCredit = 1 << 20 * byteCost

	// maxOverdraft is how much all light connections of a tenant may pass between two turns. The tenant
	// exceeds its bound by as much, which other tenants then wait for. With less, its light producers stop
	// sooner when the disk stalls. The value is a guess.
	maxOverdraft = 1 << 20 * byteCost

	// A request may take only this fraction of the overdraft that is left, which keeps the rest for
	// smaller ones. So none above 256 KiB passes, and twice the divisor would halve that. At 1, a single
	// request could leave nothing for the tenant's other light connections.
	overdraftDivisor = 4

	// While a tenant is far beyond its bound, light connections may pass this fraction of what the disk
	// writes for it. With a higher divisor, they fall behind at a lower rate. With a lower one, the excess
	// takes longer to write, and at 1 it need never shrink. The value is a guess.
	repayDivisor = 8

	// Only a turn that is this many times shorter than the average overtakes others. The times of equal
	// requests vary, and with a lower ratio that noise would make some of them wait for several rounds.
	// With a higher one, more short requests, such as heartbeats, wait for a whole round of long ones.
	overtakeRatio = 4
)

// Flow is what one connection has used of its tenant's bytes. Its zero value is a new connection.
// Only the queue that it is passed to uses it, under the lock of that queue's owner.
type Flow struct {
	queue  *connQueue
	usedTo time.Duration // on the scale of queue.clock: above it is debt, and below it credit
}

// connQueue divides one tenant's part of a resource equally among its connections.
//
// Short turns overtake long ones, or a heartbeat would wait for a large request of each of the tenant's
// producers. A connection is due after the time that those before it need, or would need if their turns
// were overtakeRatio times its own. Nobody who arrives after that overtakes it, so long turns do not starve.
//
// A connection has only one place in the queue, so that order alone would give it about one request per
// round, however small. A clock therefore tells what a connection that always waits has been given:
//
//   - A connection that is ahead of the clock is due later, when the others have had as much.
//   - One that stays behind the clock earns credit, with which its requests pass.
//
// Debt and credit need a Flow. The CPU keeps none, since one of its turns serves many small requests.
type connQueue struct {
	waiting   []*Conn       // by descending Conn.due, so the next one is last
	backlog   time.Duration // their usual cost
	served    time.Duration // the cost of all earlier turns
	clock     time.Duration
	overdraft time.Duration // the cost of what has passed since the last turn
}

func (q *connQueue) len() int { return len(q.waiting) }

// start returns where on the clock the next request of a flow begins. A new flow has no credit, so
// reconnecting passes nobody.
func (q *connQueue) start(flow *Flow) time.Duration {
	if flow == nil {
		return q.clock
	}
	if flow.queue != q {
		*flow = Flow{queue: q, usedTo: q.clock}
	}
	return max(flow.usedTo, q.clock-maxFlowCredit)
}

// serve charges for a request that ends at the position end, and advances the clock by each
// connection's part of its cost.
func (q *connQueue) serve(flow *Flow, cost, end time.Duration) {
	connections := time.Duration(q.len() + 1)
	part := (cost + connections - 1) / connections
	if flow != nil {
		flow.usedTo = end
		// Busy connections are not counted between their requests. A clock that ran beyond end would
		// give them credit.
		part = min(part, max(end-q.clock, 0))
	}
	q.clock += part
	q.overdraft = 0
}

// charge is for a request that need not wait, because its tenant has room.
func (q *connQueue) charge(flow *Flow, cost time.Duration) { q.serve(flow, cost, q.start(flow)+cost) }

// pass charges for a request that goes ahead although its tenant has no room, if the flow's credit
// and the tenant's overdraft cover it.
func (q *connQueue) pass(flow *Flow, cost time.Duration) bool {
	end := q.start(flow) + cost
	if flow == nil || end > q.clock || cost > (maxOverdraft-q.overdraft)/overdraftDivisor {
		return false
	}
	flow.usedTo = end
	q.overdraft += cost
	return true
}

// repay advances the clock for work that was admitted earlier, and wakes the connections that may then
// pass. They take only a fraction of it, so the tenant still gets room soon.
func (q *connQueue) repay(cost time.Duration) {
	part := cost / time.Duration(q.len()+1)
	q.clock += part
	q.overdraft = max(q.overdraft-cost/repayDivisor, 0)
	q.waiting = slices.DeleteFunc(q.waiting, func(conn *Conn) bool {
		if !q.pass(conn.flow, conn.cost) {
			conn.end += part // or its turn would not advance the clock
			return false
		}
		q.backlog -= conn.usualCost()
		close(conn.wake)
		return true
	})
}

func (q *connQueue) push(conn *Conn) {
	start := q.start(conn.flow)
	debt := max(start-q.clock, 0)
	others := time.Duration(q.len())
	conn.due = q.served + min(q.backlog, overtakeRatio*conn.usualCost()*others) + debt*others
	// Credit pays for this request, and the rest is lost. A thousand connections that had saved up
	// before the tenant got busy would otherwise make one round last for a thousand megabytes.
	conn.end = max(start+conn.cost, q.clock)
	q.backlog += conn.usualCost()
	at := sort.Search(q.len(), func(i int) bool { return q.waiting[i].due <= conn.due })
	q.waiting = slices.Insert(q.waiting, at, conn)
}

// peek returns the next connection. There must be one.
func (q *connQueue) peek() *Conn { return q.waiting[q.len()-1] }

func (q *connQueue) pop() *Conn {
	conn := q.peek()
	q.waiting = slices.Delete(q.waiting, q.len()-1, q.len())
	q.backlog -= conn.usualCost()
	q.served += conn.cost
	q.serve(conn.flow, conn.cost, conn.end)
	return conn
}

func (q *connQueue) remove(conn *Conn) {
	q.waiting = slices.DeleteFunc(q.waiting, func(other *Conn) bool { return other == conn })
	q.backlog -= conn.usualCost()
}
