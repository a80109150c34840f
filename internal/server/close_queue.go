package server

import (
	"net"
	"slices"
	"sync"
	"time"
)

// maxCloseQueue bounds kernel memory, of which each socket takes a few KiB.
const maxCloseQueue = 4096

// closeQueue holds rejected connections and closes each at its deadline. The delay keeps
// clients from reconnecting in a tight loop.
type closeQueue struct {
	mu       sync.Mutex
	capacity int
	entries  []rejectedConn // sorted by deadline
	closed   bool
	wake     chan struct{} // the earliest deadline changed; capacity 1
}

type rejectedConn struct {
	socket   net.Conn
	deadline time.Time
}

func newCloseQueue(capacity int) *closeQueue {
	return &closeQueue{capacity: capacity, wake: make(chan struct{}, 1)}
}

// add schedules a socket to be closed. It returns false if the queue is full or closed.
func (q *closeQueue) add(socket net.Conn, deadline time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.entries) >= q.capacity {
		return false
	}
	// Insert after equal deadlines, which is usually at the end.
	at, _ := slices.BinarySearchFunc(q.entries, deadline, func(r rejectedConn, deadline time.Time) int {
		if r.deadline.After(deadline) {
			return 1
		}
		return -1
	})
	q.entries = slices.Insert(q.entries, at, rejectedConn{socket, deadline})
	if at == 0 {
		select {
		case q.wake <- struct{}{}:
		default:
		}
	}
	return true
}

// run closes sockets at their deadlines, and all of them once stop is closed.
func (q *closeQueue) run(stop <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var expired []rejectedConn
	for {
		select {
		case <-timer.C:
		case <-q.wake:
		case <-stop:
			closeAll(q.close())
			return
		}
		var next time.Duration
		expired, next = q.popExpired(expired[:0], time.Now())
		closeAll(expired)
		clear(expired)
		timer.Reset(next)
	}
}

// popExpired appends the expired entries and returns the time until the next deadline.
func (q *closeQueue) popExpired(to []rejectedConn, now time.Time) (expired []rejectedConn, next time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for n < len(q.entries) && !q.entries[n].deadline.After(now) {
		n++
	}
	to = append(to, q.entries[:n]...)
	q.entries = slices.Delete(q.entries, 0, n)
	if len(q.entries) == 0 {
		return to, time.Hour
	}
	return to, q.entries[0].deadline.Sub(now)
}

// close empties the queue and makes later calls to add fail.
func (q *closeQueue) close() []rejectedConn {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.entries
	q.entries, q.closed = nil, true
	return all
}

func closeAll(all []rejectedConn) {
	for _, r := range all {
		r.socket.Close()
	}
}
