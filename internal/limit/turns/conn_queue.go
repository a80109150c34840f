package turns

import (
	"slices"
	"sort"
	"time"
)

// connQueue orders the waiting connections of one tenant. Short turns overtake long ones, or a
// heartbeat would wait for a large request of each of the tenant's producers.
//
// A connection is due after the time that those before it need, or would need if their turns were
// as short as its own. Nobody who arrives after that overtakes it, so long turns do not starve.
type connQueue struct {
	waiting []*Conn       // by descending Conn.due, so the next one is last
	backlog time.Duration // their cost
	served  time.Duration // the cost of all earlier turns
}

func (q *connQueue) len() int { return len(q.waiting) }

func (q *connQueue) push(conn *Conn) {
	conn.due = q.served + min(q.backlog, conn.cost*time.Duration(q.len()))
	q.backlog += conn.cost
	at := sort.Search(q.len(), func(i int) bool { return q.waiting[i].due <= conn.due })
	q.waiting = slices.Insert(q.waiting, at, conn)
}

// peek returns the next connection. There must be one.
func (q *connQueue) peek() *Conn { return q.waiting[q.len()-1] }

func (q *connQueue) pop() *Conn {
	conn := q.peek()
	q.waiting = slices.Delete(q.waiting, q.len()-1, q.len())
	q.backlog -= conn.cost
	q.served += conn.cost
	return conn
}

func (q *connQueue) remove(conn *Conn) {
	q.waiting = slices.DeleteFunc(q.waiting, func(other *Conn) bool { return other == conn })
	q.backlog -= conn.cost
}
