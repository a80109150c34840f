package server

import (
	"context"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
)

// nonBlockingConn always has a request ready and accepts every write.
type nonBlockingConn struct {
	net.Conn
	left int
	body []byte
}

func (c *nonBlockingConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	c.left--
	return copy(p, c.body), nil
}

func (c *nonBlockingConn) Write(p []byte) (int, error) { return len(p), nil }

// serveNonBlocking runs the server with one nonBlockingConn.
func (r *testServer) serveNonBlocking(t *testing.T, requests int) {
	acceptor := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
	r.acceptors[0].setSocket(acceptor)
	r.run()
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	acceptor.conns <- &nonBlockingConn{far, requests, framed([]byte("abcdefgh"))}
}

func TestBusyConnectionYields(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const many, work = 200, requestSlice / 10
	var served, went, most atomic.Int64
	r := prepare(t, testOptions(), &handler{serve: func(_ context.Context, r *Request) (Response, error) {
		most.Store(max(most.Load(), served.Add(1)-went.Load()))
		go went.Add(1)
		for begun := time.Now(); time.Since(begun) < work; {
		}
		return reply(r.Frame), nil
	}}, zap.NewNop())
	r.serveNonBlocking(t, many)
	eventually(t, "all are served", func() bool { return served.Load() == many && went.Load() == many })
	if got := most.Load(); got > many/10 {
		t.Errorf("%d requests served without yielding", got)
	}
}

func TestYieldStartsNewSlice(t *testing.T) {
	began := time.Now().Add(-time.Hour)
	c := conn{sliceStart: began}
	if got := c.yield(began.Add(requestSlice-1), requestSlice); got != began.Add(requestSlice-1) || c.sliceStart != began {
		t.Errorf("within the slice: got time %v and slice start %v, want both unchanged", got, c.sliceStart)
	}
	if got := c.yield(began.Add(requestSlice), requestSlice); got.Sub(began) < time.Hour || c.sliceStart != got {
		t.Errorf("after the slice: time advanced by %v and slice start by %v, want both to be now", got.Sub(began), c.sliceStart.Sub(began))
	}
}

func TestYieldTimeIsNotCharged(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const many = 200
	work := func() {
		for begun := time.Now(); time.Since(begun) < requestSlice; {
		}
	}
	var served, went, last, charged atomic.Int64
	other := func() {
		work()
		last.Store(time.Now().UnixNano())
		went.Add(1)
	}
	r := prepare(t, testOptions(), &handler{serve: func(_ context.Context, r *Request) (Response, error) {
		if r.Received.UnixNano() < last.Load() {
			charged.Add(1)
		}
		go other()
		work()
		served.Add(1)
		return reply(r.Frame), nil
	}}, zap.NewNop())
	r.serveNonBlocking(t, many)
	eventually(t, "all are served", func() bool { return served.Load() == many && went.Load() == many })
	if got := charged.Load(); got > many/10 { // allow for preemption
		t.Errorf("%d of %d requests have a Received time before the yield", got, many)
	}
}
