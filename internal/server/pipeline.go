package server

import (
	"io"
	"sync"
	"time"

	"kaasd/internal/kafka"
)

// A response that waits for a commit is handled in one of two ways:
//
//  1. In place: the connection's goroutine waits, and writes it. That needs no second goroutine and no
//     hand-over, but the next request stays unread meanwhile.
//  2. In the pipeline: the connection reads on, so that its later requests share the commit. Another goroutine
//     waits, and sends the responses that are ready in one write.
//
// A client that sends a request before it has the previous response gets the pipeline. The length of that is
// bounded by the memory of its responses (pipeline_memory.go) and by the bytes of their requests.
const (
	// A client is expected to send one request at a time again after loneRequests that did not overlap.
	// A wrong guess delays one request by one commit, so with 64 it affects fewer than one in a hundred.
	loneRequests = 64

	// Looking for an overlap takes a system call. After that many lone requests, only one in peekInterval makes it,
	// and any that has waited longer than shortWait. A client that begins to overlap thus loses less than 35 ms.
	peekInterval = 8
	shortWait    = 5 * time.Millisecond

	// A pipeline with usualInFlight responses is full once their requests have maxPipelinedBytes. The disk must
	// write those, so with more, others wait longer beside a backfill. With less, a producer gets less than
	// 130 MB/s from syncs of 30 ms.
	maxPipelinedBytes = 4 << 20
	usualInFlight     = 5 // the default of max.in.flight.requests.per.connection
)

// pipeline holds a connection's responses that wait for a commit. Its goroutine runs only
// while the queue is not empty.
type pipeline struct {
	// Owned by the connection's goroutine.
	key         kafka.APIKey // of all queued responses
	overlapping int          // positive while the client is expected to overlap its requests
	loneWaits   int          // in place, since one has found an overlap

	mu           sync.Mutex
	first, last  *queued // first is being sent
	length       int
	requestBytes int
	memory       pipelineShare
	failed       error
	progress     chan struct{} // signaled when responses have left; capacity 1

	sending batch // owned by the pipeline's goroutine
}

// queued is a response in a pipeline.
type queued struct {
	delivery
	charged int64 // to pipeline.memory
	next    *queued
}

var spareQueued = sync.Pool{New: func() any { return new(queued) }}

// offer queues d, and blocks while the pipeline is full. If it returns false, the pipeline is empty or has
// failed, and d remains the caller's.
func (p *pipeline) offer(c *conn, d delivery) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.observe(c)
	guaranteed := c.server.options.MinPipelined
	if p.length == 0 {
		awaited := d.response.Payload != nil // with acks=0, the client sends on
		isLone := awaited && p.overlapping == 0 && guaranteed == 0
		if isLone || d.response.Wait == nil {
			return false
		}
	}
	for p.failed == nil {
		if p.length == 0 {
			c.server.pipelined.open(&p.memory, (*c.session.Load()).Tenant())
		}
		hasSpace := p.length < usualInFlight || p.requestBytes < maxPipelinedBytes
		switch bytes := d.response.memory(); {
		case hasSpace && c.server.pipelined.take(&p.memory, bytes):
			d.frame.free()
			d.frame = nil
			p.add(c, d, bytes)
			return true
		case p.length < guaranteed:
			p.add(c, d, 0)
			return true
		case p.length == 0:
			c.server.pipelined.close(&p.memory)
			return false
		}
		p.awaitProgress()
	}
	return false
}

// observe learns from a new request whether the client overlaps them. The caller holds mu.
func (p *pipeline) observe(c *conn) {
	// The client may have the last response before that has left the queue.
	overlaps := p.last != nil && !p.last.response.ready()
	// Without the socket's own queue, a wait in place could not notice the next request.
	if overlaps || c.in.len() > 0 || !c.plainTCP() {
		p.overlapping = loneRequests
		return
	}
	p.overlapping = max(p.overlapping-1, 0)
}

// waitedInPlace is called before such a response is written, when any input is a request that overlaps.
func (p *pipeline) waitedInPlace(c *conn, took time.Duration) {
	if p.overlapping == 0 && p.isPeekDue(took) && c.raw.HasInput() {
		p.overlapping = loneRequests
		p.loneWaits = 0
	}
}

// isPeekDue counts a wait in place.
func (p *pipeline) isPeekDue(took time.Duration) bool {
	p.loneWaits++
	return p.loneWaits <= loneRequests || p.loneWaits%peekInterval == 0 || took >= shortWait
}

// add appends d to the queue. The caller holds mu.
func (p *pipeline) add(c *conn, d delivery, charged int64) {
	q := spareQueued.Get().(*queued)
	q.delivery, q.charged = d, charged
	p.key = d.key
	p.length++
	p.requestBytes += d.requestBytes
	if p.last != nil {
		p.last.next = q
		p.last = q
		return
	}
	p.first, p.last = q, q
	c.server.running.Add(1)
	go p.run(c, q)
}

// flush blocks until the pipeline is empty. Only the connection's goroutine may call it.
func (p *pipeline) flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.length > 0 {
		p.awaitProgress()
	}
	return p.failed
}

// awaitProgress releases mu until responses have left the queue, which must not be empty.
func (p *pipeline) awaitProgress() {
	if p.progress == nil {
		p.progress = make(chan struct{}, 1)
	}
	p.mu.Unlock()
	<-p.progress
	p.mu.Lock()
}

func (p *pipeline) pending() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.length > 0
}

// run sends responses until the queue is empty. After a failure it aborts the connection
// and drops the rest.
func (p *pipeline) run(c *conn, first *queued) {
	defer c.server.running.Done()
	var failed error
	for first != nil {
		p.sending = batch{first: first, last: first}
		if failed == nil {
			if failed = p.send(c); failed != nil {
				c.abort(failed)
			}
		}
		first = p.pop(c, failed)
	}
}

// send waits for the first response, and writes it together with those behind it that are ready by then.
func (p *pipeline) send(c *conn) (err error) {
	defer c.recoverPanic(&err)
	b := &p.sending
	if err := c.awaitCommit(b.first.response); err != nil {
		return err
	}
	b.add(b.first)
	p.mu.Lock()
	last := p.last
	p.mu.Unlock()
	var failed error // the responses before it are still sent
	for b.last != last && b.size < gatherBytes && b.last.next.response.ready() {
		if failed = c.awaitCommit(b.last.next.response); failed != nil {
			break
		}
		b.add(b.last.next)
	}
	if b.payloads == 0 {
		return failed
	}
	c.writer.coalesce, c.writer.alone = false, false
	work, err := c.writeResponse(b, b.holdsMemory)
	session := *c.session.Load()
	for range b.payloads {
		session.Sent(work / time.Duration(b.payloads))
	}
	if err != nil {
		return err
	}
	return failed
}

// pop removes and releases the responses of p.sending, and returns the next one, if any.
func (p *pipeline) pop(c *conn, failed error) *queued {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed = failed
	var charged int64
	for next := p.sending.last.next; p.first != next; {
		q := p.first
		p.first = q.next
		p.length--
		p.requestBytes -= q.requestBytes
		charged += q.charged
		q.release()
		*q = queued{}
		spareQueued.Put(q)
	}
	c.server.pipelined.release(&p.memory, charged)
	if p.first == nil {
		p.last = nil
		c.server.pipelined.close(&p.memory)
	}
	select {
	case p.progress <- struct{}{}:
	default:
	}
	return p.first
}

// batch is the Payload of consecutive responses in a pipeline.
type batch struct {
	first, last *queued
	size        int
	payloads    int
	holdsMemory bool
}

func (b *batch) add(q *queued) {
	b.last = q
	b.holdsMemory = b.holdsMemory || q.frame.holdsMemory()
	if q.response.Payload != nil {
		b.size += q.response.Payload.Size()
		b.payloads++
	}
}

func (b *batch) Size() int { return b.size }
func (b *batch) Release()  {}

func (b *batch) WriteTo(w io.Writer) (total int64, err error) {
	for q := b.first; ; q = q.next {
		if q.response.Payload != nil {
			var n int64
			n, err = q.response.Payload.WriteTo(w)
			total += n
		}
		if err != nil || q == b.last {
			return total, err
		}
	}
}
