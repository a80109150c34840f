package server

import "sync"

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
	if err := p.wait(c.server.options.MaxPipelined - 1); err != nil {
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

func (p *pipeline) pending() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) > 0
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
	n := copy(p.queue, p.queue[1:])
	p.queue[n] = delivery{}
	p.queue = p.queue[:n]
	p.running = n > 0
	select {
	case p.progress <- struct{}{}:
	default:
	}
	return p.running
}
