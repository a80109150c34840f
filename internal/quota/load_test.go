package quota

import (
	"container/heap"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// load is a discrete-event simulation of one user's connections.
type load struct {
	enforcer *Enforcer
	begin    time.Time
	burst    float64 // seconds
	now      time.Time
	queue    events

	charged   int64
	responses int           // with data
	empties   int           // throttled fetches
	paid      time.Time     // end of the last response's throttle
	perConn   []int64       // bytes
	muted     []bool        // was throttled once
	unmuted   int           // connections never throttled
	longest   int32         // throttle, in milliseconds
	lateness  time.Duration // added to every mute
	wave      int           // connections of earlier waves stop sending
}

type event struct {
	at    time.Time
	order int
	do    func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	if q[i].at.Equal(q[j].at) {
		return q[i].order < q[j].order
	}
	return q[i].at.Before(q[j].at)
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(x any)   { *q = append(*q, x.(event)) }
func (q *events) Pop() any {
	old := *q
	last := old[len(old)-1]
	*q = old[:len(old)-1]
	return last
}

func newLoad(rate float64, conns int) *load {
	e := New(model.User(), DefaultOptions(), zap.NewNop(), nil)
	e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: rate, kafka.ConsumerByteRate: rate}}, nil)
	// Start late enough for the bucket to be full.
	begin := e.clock.Start.Add(time.Hour)
	return &load{
		enforcer: e, begin: begin, now: begin, burst: 1,
		perConn: make([]int64, conns), muted: make([]bool, conns), unmuted: conns,
	}
}

func (l *load) after(d time.Duration, do func()) {
	heap.Push(&l.queue, event{at: l.now.Add(d), order: l.responses + l.empties, do: do})
}

func (l *load) run(done func() bool) {
	for !done() {
		next := heap.Pop(&l.queue).(event)
		l.now = next.at
		next.do()
	}
}

// produce sends requests as fast as the quota allows. Each takes service to handle.
func (l *load) produce(size int, service time.Duration) {
	for conn := range l.perConn {
		c := l.enforcer.Client("u", "c")
		var request func()
		request = func() {
			t := c.Charge(model.Produce, size, l.now)
			l.record(conn, size, t)
			l.scheduleNext(conn, c, t, service, request)
		}
		l.after(time.Duration(conn)*time.Nanosecond, request)
	}
}

// fetch starts consumers, one after another, that request want bytes from a log with the
// given batch size. Each response takes service to read and includes a header.
func (l *load) fetch(batch, want int, service time.Duration) {
	const header = 70
	for conn := range l.perConn {
		c, wave := l.enforcer.Client("u", "c"), l.wave
		var request func()
		request = func() {
			if wave != l.wave {
				return
			}
			g := c.Take(model.Fetch, want, l.now)
			if g.Throttle.Muted() {
				l.empties++
				l.scheduleNext(conn, c, g.Throttle, service, request)
				return
			}
			l.after(service, func() {
				used := max(min(g.Bytes, want)/batch, 1)*batch + header
				t := g.Settle(used, l.now)
				l.record(conn, used, t)
				l.scheduleNext(conn, c, t, 0, request)
			})
		}
		l.after(time.Duration(conn)*(service+1), request)
	}
}

func (l *load) record(conn, bytes int, t bucket.Throttle) {
	l.responses++
	l.charged += int64(bytes)
	l.perConn[conn] += int64(bytes)
	l.paid = l.now.Add(bucket.ToDuration(t.Wait()))
}

// scheduleNext runs next when the connection may send another request.
func (l *load) scheduleNext(conn int, c *Client, t bucket.Throttle, service time.Duration, next func()) {
	if !t.Muted() {
		l.after(service, next)
		return
	}
	if t.Wait() < bucket.Millisecond || t.Millis() < 1 {
		panic(fmt.Sprintf("a mute of %d ticks was announced", t.Wait()))
	}
	if !l.muted[conn] {
		l.muted[conn] = true
		l.unmuted--
	}
	l.longest = max(l.longest, t.Millis())
	m := c.Mute(t)
	l.after(m.Remaining(l.now)+l.lateness+service, func() {
		m.Done()
		next()
	})
}

// throttledFetch returns the mute of a fetch that arrives during a debt.
func (l *load) throttledFetch(clientID string) *Mute {
	c := l.enforcer.Client("u", clientID)
	return c.Mute(c.Take(model.Fetch, mB, l.now).Throttle)
}
