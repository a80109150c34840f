package server

import "sync"

// A client that sends a small request for each record needs a long pipeline: 200 requests per second
// fall behind without bound if five of them wait 40 ms for each sync. So small responses may exceed
// Options.MaxPipelined, while all of those together stay within a fraction of Options.RequestMemory.
const (
	// maxSmallPipelined responses carry 200 requests per second through a commit of 5 s. With fewer, such a
	// producer falls behind at a shorter delay. With more, it only has more unanswered requests when the disk
	// stalls. The value is a guess.
	maxSmallPipelined = 1024

	// This memory comes on top of Options.RequestMemory, so a lower divisor adds to the broker's total. With a
	// higher one, fewer light producers get a long pipeline. The value is a guess.
	smallPipelinedFraction = 8

	// deliveryOverhead estimates the bytes of a queued response apart from its payload and frame. If it is
	// too high, pipelines are shorter than the memory allows. If it is too low, they exceed their fraction.
	deliveryOverhead = 1 << 10

	// A pipeline grows only while this fraction of what it holds stays free, so one takes at most two thirds
	// of the memory. With a higher divisor, a few long pipelines leave less for other tenants' light producers.
	// With a lower one, a single pipeline stays shorter although memory is free.
	keepFreeDivisor = 2
)

// pipeline holds a connection's responses that wait for fsync. Its goroutine runs only
// while the queue is not empty.
type pipeline struct {
	mu       sync.Mutex
	queue    []delivery // queue[0] is being sent
	running  bool
	failed   error
	progress chan struct{} // signaled after each delivery; capacity 1
}

// add queues a response, blocking while the pipeline is full.
func (p *pipeline) add(c *conn, d delivery) error {
	limit := c.server.options.MaxPipelined
	if n := p.len(); n >= limit && n < maxSmallPipelined && d.borrow(c.server, n-limit) {
		limit = maxSmallPipelined
	}
	if err := p.wait(limit - 1); err != nil {
		c.server.smallPipelined.Add(-d.borrowed)
		d.drop()
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.progress == nil {
		p.progress = make(chan struct{}, 1)
	}
	p.queue = append(p.queue, d)
	if !p.running {
		p.running = true
		c.server.running.Add(1)
		go p.run(c)
	}
	return nil
}

// flush blocks until the pipeline is empty.
func (p *pipeline) flush() error { return p.wait(0) }

// wait blocks until at most n responses are queued. Only the connection's goroutine may
// call it.
func (p *pipeline) wait(n int) error {
	for {
		p.mu.Lock()
		have, err := len(p.queue), p.failed
		p.mu.Unlock()
		if have <= n {
			return err
		}
		<-p.progress
	}
}

func (p *pipeline) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue)
}

func (p *pipeline) pending() bool { return p.len() > 0 }

// borrow reports whether d is small, and has got memory to wait beyond Options.MaxPipelined,
// where its connection has a number of earlier responses. Half as much as those take must stay free, so a
// few long pipelines, or clients that do not read, leave memory for the light producers of all tenants.
func (d *delivery) borrow(s *Server, earlier int) bool {
	responseBytes := 0
	if d.response.Payload != nil {
		responseBytes = d.response.Payload.Size()
	}
	if d.requestBytes > smallFrame || responseBytes > smallFrame {
		return false
	}
	bytes := int64(responseBytes + deliveryOverhead)
	if d.frame != nil && d.frame.buffer != nil {
		bytes += int64(len(d.frame.buffer.Bytes))
	}
	keepFree := int64(earlier) * bytes / keepFreeDivisor
	if s.smallPipelined.Add(bytes)+keepFree > s.options.RequestMemory/smallPipelinedFraction {
		s.smallPipelined.Add(-bytes)
		return false
	}
	d.borrowed = bytes
	return true
}

// run sends responses until the queue is empty. After a failure it aborts the connection
// and drops the rest.
func (p *pipeline) run(c *conn) {
	defer c.server.running.Done()
	for {
		p.mu.Lock()
		d, failed := p.queue[0], p.failed
		p.mu.Unlock()
		if failed != nil {
			d.drop()
		} else if failed = p.deliver(c, d); failed != nil {
			c.abort(failed)
		}
		c.server.smallPipelined.Add(-d.borrowed)
		if !p.pop(failed) {
			return
		}
	}
}

func (p *pipeline) deliver(c *conn, d delivery) (err error) {
	defer c.recoverPanic(&err)
	return c.send(d)
}

// pop removes the first response and reports whether more are queued.
func (p *pipeline) pop(failed error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed = failed
	p.queue[0] = delivery{}
	p.queue = p.queue[1:]
	p.running = len(p.queue) > 0
	if !p.running {
		p.queue = nil // an idle connection does not keep a long queue
	}
	select {
	case p.progress <- struct{}{}:
	default:
	}
	return p.running
}
