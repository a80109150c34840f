package server

import (
	"bytes"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
)

var errTooMany = errors.New("too many connections a second")

// fakeAdmitter returns next for every connection.
type fakeAdmitter struct{ next atomic.Pointer[Admission] }

func (a *fakeAdmitter) Admit(string, net.Addr, time.Time) Admission { return *a.next.Load() }

func (a *fakeAdmitter) set(wait time.Duration, reject error) {
	a.next.Store(&Admission{Wait: wait, Reject: reject})
}

// withAdmitter is bubble with a fakeAdmitter and the given close queue capacity.
func withAdmitter(t *testing.T, o Options, capacity int, f func(t *testing.T, r *testServer, a *fakeAdmitter)) {
	t.Helper()
	a := &fakeAdmitter{}
	a.set(0, nil)
	o.Admitter = a
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		r.closeQueue.mu.Lock()
		r.closeQueue.capacity = capacity
		r.closeQueue.mu.Unlock()
		f(t, r, a)
	})
}

// closeRecorder records when the server closes the connection.
type closeRecorder struct {
	net.Conn
	closed time.Time
}

func (n *closeRecorder) Close() error {
	n.closed = time.Now()
	return n.Conn.Close()
}

// connectIdle connects a silent client to the first listener.
func (r *testServer) connectIdle() (*closeRecorder, net.Conn) {
	near, far := net.Pipe()
	n := &closeRecorder{Conn: far}
	r.acceptors[0].socket.(*pipeListener).conns <- n
	synctest.Wait()
	return n, near
}

func TestRejectedConnectionIsHeldUnread(t *testing.T) {
	core, logs := observer.New(zapcore.WarnLevel)
	a := &fakeAdmitter{}
	a.set(time.Second, errTooMany)
	o := testOptions()
	o.Admitter = a
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, o, &handler{serve: echo}, zap.New(core))
		r.acceptors[0].setSocket(&pipeListener{conns: make(chan net.Conn), done: make(chan struct{})})
		r.run()
		began := time.Now()
		for range 3 {
			c := r.pipe()
			wrote := make(chan error)
			go func() {
				_, err := c.Write(framed([]byte("hello")))
				wrote <- err
			}()
			c.expectClosed()
			if err := <-wrote; !errors.Is(err, io.ErrClosedPipe) {
				t.Errorf("rejected client's write returned %v, want it unread", err)
			}
		}
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("three were closed after %v, want a second each", took)
		}
		for name, want := range map[string]float64{"kaasd_connections": 0, "kaasd_connections_accepted_total": 0} {
			if got := r.value(name, "PLAINTEXT"); got != want {
				t.Errorf("got %s %v, want %v", name, got, want)
			}
		}
		if got := r.value("kaasd_connections_rejected_total", "PLAINTEXT", "quota"); got != 3 {
			t.Errorf("got %v counted, want 3", got)
		}
		if got := logs.FilterMessage("connection rejected").Len(); got != 1 {
			t.Errorf("got %d log lines, want one per 10 s", got)
		}
		r.end()
	})
}

// bubbleGoroutines counts the goroutines in virtual time once they are idle. runtime.NumGoroutine
// also counts others, such as the one that runs finalizers after a garbage collection.
func bubbleGoroutines() int {
	synctest.Wait()
	stacks := make([]byte, 1<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte(", synctest bubble "))
}

// Rejected connections close on time, use no goroutines or connection slots, and do not
// delay others.
func TestStormOfRejectedConnections(t *testing.T) {
	const storm = 2000
	o := testOptions()
	o.MaxConnections, o.MaxConnectionsPerIP = 2, 2
	withAdmitter(t, o, storm, func(t *testing.T, r *testServer, a *fakeAdmitter) {
		served := r.pipe()
		served.send(framed([]byte("before")))
		served.receive()
		goroutines := bubbleGoroutines()
		held, due := make([]*closeRecorder, storm), make([]time.Time, storm)
		for i := range held {
			wait := time.Duration(1+i*337%1000) * time.Millisecond
			a.set(wait, errTooMany)
			held[i], _ = r.connectIdle()
			due[i] = time.Now().Add(wait)
			if i%50 == 49 {
				asked := time.Now()
				served.send(framed([]byte("meanwhile")))
				served.receive()
				if took := time.Since(asked); took != 0 {
					t.Fatalf("the served connection waited %v", took)
				}
				time.Sleep(time.Millisecond)
			}
		}
		if got := bubbleGoroutines(); got != goroutines || got == 0 {
			t.Errorf("got %d goroutines with %d sockets held, %d without", got, storm, goroutines)
		}
		a.set(0, nil)
		second := r.pipe()
		second.send(framed([]byte("second connection")))
		second.receive()
		time.Sleep(time.Second)
		synctest.Wait()
		for i, n := range held {
			if !n.closed.Equal(due[i]) {
				t.Fatalf("connection %d was closed %v after it was due", i, n.closed.Sub(due[i]))
			}
		}
		if got := r.value("kaasd_connections_rejected_total", "PLAINTEXT", "quota"); got != storm {
			t.Errorf("got %v counted, want %d", got, storm)
		}
	})
}

// A client that disconnects early keeps its entry until the deadline.
func TestFullCloseQueueClosesImmediately(t *testing.T) {
	withAdmitter(t, testOptions(), 2, func(t *testing.T, r *testServer, a *fakeAdmitter) {
		a.set(time.Second, errTooMany)
		began := time.Now()
		first, peer := r.connectIdle()
		peer.Close()
		second, _ := r.connectIdle()
		third, _ := r.connectIdle()
		time.Sleep(time.Second)
		synctest.Wait()
		fourth, _ := r.connectIdle()
		time.Sleep(time.Second)
		synctest.Wait()
		var got []time.Duration
		for _, n := range []*closeRecorder{first, second, third, fourth} {
			got = append(got, n.closed.Sub(began))
		}
		if want := []time.Duration{time.Second, time.Second, 0, 2 * time.Second}; !slices.Equal(got, want) {
			t.Errorf("closed after %v, want %v", got, want)
		}
	})
}

func TestStopWhileConnectionsAreHeld(t *testing.T) {
	withAdmitter(t, testOptions(), 10, func(t *testing.T, r *testServer, a *fakeAdmitter) {
		a.set(time.Hour, errTooMany)
		var held []*closeRecorder
		for range 5 {
			n, _ := r.connectIdle()
			held = append(held, n)
		}
		began := time.Now()
		if err := r.end(); err != nil {
			t.Error(err)
		}
		for i, n := range held {
			if !n.closed.Equal(began) {
				t.Errorf("connection %d was closed %v after the stop", i, n.closed.Sub(began))
			}
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("stopped after %v, want at once", took)
		}
		near, far := net.Pipe()
		r.startConn(r.acceptors[0], far) // accepted just before shutdown
		if _, err := near.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("got %v, want it closed", err)
		}
	})
}

func TestAdmissionWaitDelaysOnlyItsListener(t *testing.T) {
	a := &fakeAdmitter{}
	a.set(0, nil)
	o := testOptions()
	o.Admitter = onListener{"PLAINTEXT", a}
	o.Listeners = append(o.Listeners, Listener{Name: "OTHER", Protocol: Plaintext, Address: "127.0.0.1:0"})
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, o, &handler{serve: echo}, zap.NewNop())
		for _, d := range r.acceptors {
			d.setSocket(&pipeListener{conns: make(chan net.Conn), done: make(chan struct{})})
		}
		r.run()
		ping := func(c *client) {
			c.send(framed([]byte("ping")))
			c.receive()
		}
		served := r.pipe()
		ping(served)
		a.set(time.Second, nil)
		began := time.Now()
		late := r.pipe()
		other, far := net.Pipe()
		r.acceptors[1].socket.(*pipeListener).conns <- far
		ping(&client{other, t})
		ping(served)
		if took := time.Since(began); took != 0 {
			t.Errorf("another listener and a served connection waited %v", took)
		}
		ping(late)
		if took := time.Since(began); took != time.Second {
			t.Errorf("served after %v, want 1s", took)
		}
		a.set(time.Hour, nil)
		r.connectIdle()
		began = time.Now()
		r.end()
		if took := time.Since(began); took != 0 {
			t.Errorf("shutdown waited %v for the accept loop", took)
		}
		if got := r.value("kaasd_connections_rejected_total", "PLAINTEXT", "draining"); got != 1 {
			t.Errorf("got %v connections rejected as draining, want 1", got)
		}
		other.Close()
	})
}

// onListener applies an Admitter to one listener only.
type onListener struct {
	name string
	Admitter
}

func (o onListener) Admit(listener string, remote net.Addr, now time.Time) Admission {
	if listener != o.name {
		return Admission{}
	}
	return o.Admitter.Admit(listener, remote, now)
}

func TestRejectionsArePaced(t *testing.T) {
	withAdmitter(t, testOptions(), 100, func(t *testing.T, r *testServer, a *fakeAdmitter) {
		a.set(time.Second, errTooMany)
		began := time.Now()
		for range 4*rejectBatch + 1 {
			r.pipe()
		}
		if took := time.Since(began); took != 4*pacingPause {
			t.Errorf("%d rejections took %v, want a pause of %v after every %d", 4*rejectBatch, took, pacingPause, rejectBatch)
		}
	})
}
