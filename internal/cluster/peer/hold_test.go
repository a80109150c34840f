package peer

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
)

// wire connects two nodes in memory. It is their directory, and the server's listener.
type wire struct {
	caller, server *Node
	stopServer     func()
	fingerprint    string // that the caller expects
	dialErr        error

	accepted chan net.Conn
	closed   chan struct{}
	close    func()
	ends     chan net.Conn // the server's end of each connection
	muted    atomic.Bool   // the server's packets are dropped
}

func (w *wire) Peer(kafka.BrokerID) (string, string, bool) { return "127.0.0.1:1", w.fingerprint, true }
func (w *wire) IsMember(string) bool                       { return true }
func (w *wire) Addr() net.Addr                             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

func (w *wire) Close() error {
	w.close()
	return nil
}

func (w *wire) Accept() (net.Conn, error) {
	select {
	case c := <-w.accepted:
		return c, nil
	case <-w.closed:
		return nil, net.ErrClosed
	}
}

func (w *wire) dial(context.Context, string, string) (net.Conn, error) {
	if w.dialErr != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: w.dialErr}
	}
	near, nearRelay := net.Pipe()
	far, farRelay := net.Pipe()
	go relay(farRelay, nearRelay, new(atomic.Bool))
	go relay(nearRelay, farRelay, &w.muted)
	w.ends <- far
	w.accepted <- far
	return near, nil
}

// relay gives a pipe the buffer that TLS needs.
func relay(to, from net.Conn, muted *atomic.Bool) {
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if err != nil {
			break
		}
		if !muted.Load() {
			_, _ = to.Write(buf[:n])
		}
	}
	if !muted.Load() {
		_ = to.Close()
	}
}

func newWire(t *testing.T, log *zap.Logger) *wire {
	w := &wire{accepted: make(chan net.Conn), closed: make(chan struct{}), ends: make(chan net.Conn, 16)}
	w.close = sync.OnceFunc(func() { close(w.closed) })
	listen := func(id kafka.BrokerID) *Node {
		n, err := Listen(Options{Self: id, Dial: w.dial, Bind: func(_, _ string) (net.Listener, error) { return w, nil }}, log, nil)
		if err != nil {
			t.Fatal(err)
		}
		n.SetDirectory(w)
		return n
	}
	w.caller = listen(1)
	w.server = listen(2)
	w.fingerprint = w.server.Fingerprint()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = w.server.Run(ctx) })
	w.stopServer = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(func() { time.Sleep(time.Hour) }) // the bubble must outlast the timers of closed connections
	return w
}

func TestOutcomesOfHold(t *testing.T) {
	failDial := func(err error) func(*wire) { return func(w *wire) { w.dialErr = err } }
	for name, tt := range map[string]struct {
		prepare func(*wire)
		want    Outcome
	}{
		"healthy":           {func(*wire) {}, Answered},
		"earlier release":   {func(w *wire) { delete(w.server.handlers, hold.Name) }, Rejected},
		"crash":             {func(w *wire) { time.AfterFunc(time.Second, func() { _ = (<-w.ends).Close() }) }, Closed},
		"reset":             {failDial(syscall.ECONNRESET), Closed},
		"no listener":       {failDial(syscall.ECONNREFUSED), Refused},
		"another process":   {func(w *wire) { w.fingerprint = "other" }, Replaced},
		"unanswered ping":   {func(w *wire) { time.AfterFunc(time.Second, func() { w.muted.Store(true) }) }, Silent},
		"handshake timeout": {func(w *wire) { w.muted.Store(true) }, Silent},
		"dial timeout":      {failDial(os.ErrDeadlineExceeded), Silent},
		"no route":          {failDial(syscall.EHOSTUNREACH), Silent},
		"DNS server down":   {failDial(&net.DNSError{Err: "connection refused"}), Silent},
	} {
		synctest.Test(t, func(t *testing.T) {
			core, warnings := observer.New(zap.WarnLevel)
			w := newWire(t, zap.New(core))
			tt.prepare(w)
			start := time.Now()
			got := w.caller.Hold(t.Context(), 2, time.Minute)
			if held := time.Since(start) >= time.Minute; got != tt.want || held != (got == Answered) {
				t.Errorf("%s: got %q after %v, want %q", name, got, time.Since(start), tt.want)
			}
			series := testutil.CollectAndCount(w.caller.metrics.requests) + testutil.CollectAndCount(w.caller.metrics.duration)
			if series > 0 || warnings.Len() > 0 {
				t.Errorf("%s: got %d series and the warnings %v, want none", name, series, warnings.All())
			}
		})
	}
}

func TestStopDoesNotWaitForOpenCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, warnings := observer.New(zap.WarnLevel)
		w := newWire(t, zap.New(core))
		go w.caller.Hold(t.Context(), 2, time.Minute)
		time.Sleep(time.Second)
		start := time.Now()
		w.stopServer()
		if took := time.Since(start); took > 0 || warnings.Len() > 0 {
			t.Errorf("stopping took %v and logged %v, want no time and no warning", took, warnings.All())
		}
	})
}
