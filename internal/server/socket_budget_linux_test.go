package server

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"kaasd/internal/server/rawconn"
)

const socketMemory = "kaasd_socket_memory_bytes"

// acknowledge responds with the start of the request.
func acknowledge(_ context.Context, r *Request) (Response, error) {
	return reply(bytes.Clone(r.Frame[:min(len(r.Frame), 8)])), nil
}

// dialServed returns a client and the server's side of it. It skips the test on a kernel
// that cannot lock a buffer.
func dialServed(t *testing.T, r *testServer, wrap func(*client) *client) (c *client, served *conn) {
	c = r.dial()
	if !rawconn.Of(c.Conn).LockReceiveBuffer() {
		t.Skip("this kernel lacks SO_BUF_LOCK")
	}
	address := c.LocalAddr().String()
	if wrap != nil {
		c = wrap(c)
	}
	c.send(framed([]byte("hello")))
	c.receive()
	for _, other := range r.connections() {
		if other.socket.RemoteAddr().String() == address {
			served = other
		}
	}
	return c, served
}

// The kernel would enlarge the buffer within the first request.
func TestThrottledBacklogStaysWithItsClient(t *testing.T) {
	t.Parallel()
	h := &handler{serve: acknowledge, admitMute: func() Mute { return newMute(100 * time.Millisecond) }}
	r := start(t, testOptions(), h)
	c, served := dialServed(t, r, nil)
	initial := served.raw.ReceiveBuffer()
	const requests = 15 // they outlast a calm second
	go c.Write(bytes.Repeat(padded(produceKey, 500_000), requests))
	for range requests {
		c.receive()
	}
	if got := served.raw.ReceiveBuffer(); got != initial {
		t.Errorf("the buffer has grown from %d to %d bytes", initial, got)
	}
}

// growUntil sends large requests until the buffer holds one.
func growUntil(t *testing.T, c *client, served *conn, size int) {
	eventually(t, "the buffer has grown", func() bool {
		c.send(padded(produceKey, size))
		c.receive()
		return served.raw.ReceiveBuffer() > size
	})
}

func TestGrownBufferShrinksUnderALimitAndLosesNothing(t *testing.T) {
	t.Parallel()
	m := newMute(0)
	r := start(t, testOptions(), &handler{serve: acknowledge, admitMute: func() Mute { return m }})
	c, served := dialServed(t, r, nil)
	initial := served.raw.ReceiveBuffer()
	growUntil(t, c, served, 500_000)
	if got, want := r.value(socketMemory), float64(served.raw.ReceiveBuffer()-initial); got != want {
		t.Errorf("the budget counts %g bytes, want %g", got, want)
	}

	m.move(time.Now().Add(time.Hour))
	const requests = 200 // more than any buffer
	go c.Write(bytes.Repeat(padded(produceKey, 500_000), requests))
	eventually(t, "the buffer has shrunk", func() bool { return served.raw.ReceiveBuffer() == initial })
	if unread := served.raw.Unread(); r.value(socketMemory) < float64(unread-initial) {
		t.Errorf("the budget counts %g bytes while %d are unread", r.value(socketMemory), unread)
	}
	m.move(time.Now())
	for range requests {
		c.receive()
	}
	c.Close()
	eventually(t, "the budget is free", func() bool { return r.value(socketMemory) == 0 })
}

// holdProduceMemory fills the pool with requests whose handler blocks. They reach it in order, so the holder of the
// overflow slot is the last.
func holdProduceMemory(t *testing.T, r *testServer, wrap func(*client) *client) {
	for r.pools.produce.Stats().Waiting == 0 {
		before := r.pools.produce.Stats()
		c, served := dialServed(t, r, wrap)
		go c.Write(padded(produceKey+"hold", 1<<20-sizeBytes))
		eventually(t, "the request is served or waits", func() bool {
			now := r.pools.produce.Stats()
			hasMemory := now.Used+now.Overflow >= before.Used+before.Overflow+1<<20
			return now.Waiting > 0 || (hasMemory && served.life.serving.Load())
		})
	}
}

func TestWaitingRequestArrivesInTheKernel(t *testing.T) {
	t.Parallel()
	for _, useTLS := range []bool{false, true} {
		o := testOptions()
		var wrap func(*client) *client
		if useTLS {
			secure, config := tlsOptions(t)
			o = secure
			wrap = func(c *client) *client { return c.encrypted(config) }
		}
		o.RequestMemory = 8 << 20
		holding, release := context.WithCancel(t.Context())
		var servedLate atomic.Int32
		h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
			if bytes.HasPrefix(r.Frame, []byte(produceKey+"hold")) {
				<-holding.Done()
			} else if isProduce(r.Frame) {
				servedLate.Add(1)
			}
			return acknowledge(ctx, r)
		}}
		r := start(t, o, h)
		staying, stayingConn := dialServed(t, r, wrap)
		leaving, leavingConn := dialServed(t, r, wrap)
		holdProduceMemory(t, r, wrap)

		const size = 900_000
		go staying.Write(padded(produceKey, size))
		go func() {
			leaving.Write(padded(produceKey, size))
			leaving.Close()
		}()
		eventually(t, "the request has arrived", func() bool { return stayingConn.raw.Unread() > size-64<<10 })
		eventually(t, "the disconnect behind a request is seen", leavingConn.life.aborted)
		release()
		staying.receive()
		eventually(t, "the request that left is counted", func() bool { return h.abandoned.Load() == 1 })
		if got := servedLate.Load(); got != 1 {
			t.Errorf("TLS %t: %d waiting requests were served, want only that of the client that stayed", useTLS, got)
		}
	}
}

func TestArrivedRequestPassesOneThatIsStillOnItsWay(t *testing.T) {
	t.Parallel()
	o := testOptions()
	o.RequestMemory = 16 << 20
	r := start(t, o, &handler{serve: acknowledge})
	for r.pools.produce.Stats().Waiting < 2 {
		before := r.pools.produce.Stats()
		stalled, _ := dialServed(t, r, nil)
		stalled.send(padded(produceKey, 900_000)[:14_000])
		eventually(t, "the request has memory or waits", func() bool { return r.pools.produce.Stats() != before })
	}
	open := r.open()
	c, _ := dialServed(t, r, nil)
	go c.Write(padded(produceKey, 900_000))
	c.receive()
	if got := r.open(); got != open+1 {
		t.Errorf("it was served only once %d slow requests had been closed", open+1-got)
	}
}

// The FIN is behind the request until the broker reads it, because a fixed buffer cannot grow.
func TestRequestAbandonedDuringAWaitForMemoryIsDiscardedAndLetsItsRetryPass(t *testing.T) {
	t.Parallel()
	o := testOptions()
	o.RequestMemory = 8 << 20
	o.ReceiveBufferBytes = 50_000
	next, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	served := make(chan string, 100)
	h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		if name, ok := bytes.CutPrefix(r.Frame, []byte(produceKey)); ok {
			served <- string(name[:4])
			select {
			case <-next:
			case <-end:
			}
		}
		return acknowledge(ctx, r)
	}}
	r := start(t, o, h)
	holdProduceMemory(t, r, nil)
	send := func(name string) {
		c, waiting := dialServed(t, r, nil)
		go func() {
			c.Write(padded(produceKey+name, 1<<20-sizeBytes))
			if name == "left" {
				c.Close()
			}
		}()
		eventually(t, "the request waits", waiting.status.paused.Load)
	}
	send("left")
	for range 3 {
		send("old.")
	}
	time.Sleep(longWait)
	advance := func() string {
		for len(served) > 0 {
			<-served
		}
		next <- struct{}{}
		return <-served
	}
	if got := []string{advance(), advance()}; !slices.Equal(got, []string{"hold", "old."}) || h.abandoned.Load() != 1 {
		t.Fatalf("got the requests %q and %d abandoned ones, want the one that left to be skipped", got, h.abandoned.Load())
	}
	send("new.")
	if got := advance(); got != "new." {
		t.Errorf("got the request %q, want the newest", got)
	}
}

// A buffer would let the request take a shared link from those that have memory.
func TestRequestGetsNoBufferBeforeItsMemory(t *testing.T) {
	t.Parallel()
	o := testOptions()
	o.RequestMemory = 8 << 20
	holding, release := context.WithCancel(t.Context())
	defer release()
	r := start(t, o, &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		if bytes.HasPrefix(r.Frame, []byte(produceKey+"hold")) {
			<-holding.Done()
		}
		return acknowledge(ctx, r)
	}})
	c, served := dialServed(t, r, nil)
	initial := served.raw.ReceiveBuffer()
	holdProduceMemory(t, r, nil)
	time.Sleep(time.Second) // a new connection gets no buffer anyway
	c.send(padded(produceKey, 900_000)[:14_000])
	eventually(t, "the request waits", served.status.paused.Load)
	if got := served.raw.ReceiveBuffer(); got != initial {
		t.Errorf("the buffer has grown from %d to %d bytes", initial, got)
	}
	release()
	eventually(t, "the buffer has grown", func() bool { return served.raw.ReceiveBuffer() > initial })
}

func TestBufferDoesNotGrowBeforeAuthentication(t *testing.T) {
	t.Parallel()
	o := testOptions()
	o.RequestMemory = 1 << 20
	r := start(t, o, &handler{serve: acknowledge, unauthenticated: func() bool { return true }})
	c, _ := dialServed(t, r, nil)
	for began := time.Now(); time.Since(began) < 1500*time.Millisecond; time.Sleep(100 * time.Millisecond) {
		c.send(padded(produceKey, 400_000))
		c.receive()
	}
	if got := r.value(socketMemory); got != 0 {
		t.Errorf("the buffer has grown by %g bytes", got)
	}

	for range 4 {
		stalled, _ := dialServed(t, r, nil)
		go stalled.Write(padded(produceKey, 400_000)[:300_000])
	}
	eventually(t, "requests wait for memory", func() bool { return r.pools.unauthenticated.Stats().Waiting > 0 })
	time.Sleep(500 * time.Millisecond)
	if got := r.value(socketMemory); got != 0 {
		t.Errorf("the buffers of waiting requests have grown by %g bytes", got)
	}
}

func TestUnreadResponsesStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	const clients, size, budget = 8, 1 << 20, 8 << 20
	o := testOptions()
	o.SocketMemory = budget
	r := start(t, o, &handler{serve: func(_ context.Context, r *Request) (Response, error) {
		if string(r.Frame) == "hello" {
			return reply(nil), nil
		}
		return reply(make([]byte, size)), nil
	}})
	var all []*client
	unsent := 0
	for range clients {
		c, served := dialServed(t, r, nil)
		all = append(all, c)
		c.send(framed([]byte("fetch")))
		eventually(t, "the socket is full", func() bool { return served.raw.Unsent() > 0 })
		time.Sleep(50 * time.Millisecond)
		unsent += served.raw.Unsent()
	}
	if most := budget/4 + clients*192<<10; unsent > most {
		t.Errorf("the kernel holds %d bytes, want at most %d", unsent, most)
	}
	if got := r.value(socketMemory); got != budget/4 {
		t.Errorf("the budget counts %g bytes, want %d", got, budget/4)
	}
	for _, c := range all {
		if got := len(c.receive()); got != size {
			t.Errorf("got a response of %d bytes, want %d", got, size)
		}
	}
}

func TestFixedBuffersAreOutsideTheBudget(t *testing.T) {
	t.Parallel()
	o := testOptions()
	o.ReceiveBufferBytes = 50_000
	o.SendBufferBytes = 50_000
	r := start(t, o, &handler{serve: echo})
	c, served := dialServed(t, r, nil)
	for began := time.Now(); time.Since(began) < 1500*time.Millisecond; time.Sleep(100 * time.Millisecond) {
		c.send(padded(produceKey, 400_000))
		c.receive()
	}
	var unsentLimit int
	if err := served.control(func(fd uintptr) {
		unsentLimit, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
	}); err != nil {
		t.Fatal(err)
	}
	if got := served.raw.ReceiveBuffer(); got != 100_000 || unsentLimit > 0 || r.value(socketMemory) != 0 {
		t.Errorf("got a buffer of %d, a limit of %d and %g bytes in the budget, want 100000, none and 0",
			got, unsentLimit, r.value(socketMemory))
	}
}

// A consumer reads its next response only after it has processed the previous one.
func TestLateReaderIsIdleEvenIfTheBudgetIsFull(t *testing.T) {
	t.Parallel()
	const size, writeTimeout = 3 << 20, 100 * time.Millisecond
	// blocked returns a client whose response waits outside the kernel.
	blocked := func(t *testing.T, idleTimeout time.Duration) (*testServer, *client) {
		o := testOptions()
		o.SocketMemory = 64 << 10
		o.WriteTimeout = writeTimeout
		o.IdleTimeout = idleTimeout
		r := start(t, o, &handler{serve: func(_ context.Context, r *Request) (Response, error) {
			if string(r.Frame) == "hello" {
				return reply(nil), nil
			}
			return reply(make([]byte, size)), nil
		}})
		c, served := dialServed(t, r, nil)
		c.send(framed([]byte("fetch")))
		eventually(t, "the socket is full", func() bool { return served.raw.Unsent() > 0 })
		return r, c
	}
	for _, idleTimeout := range []time.Duration{0, time.Hour} {
		t.Run("idle timeout "+idleTimeout.String(), func(t *testing.T) {
			t.Parallel()
			_, c := blocked(t, idleTimeout)
			time.Sleep(10 * writeTimeout)
			if got := len(c.receive()); got != size {
				t.Errorf("got a response of %d bytes, want %d", got, size)
			}
		})
	}
	t.Run("beyond the idle timeout", func(t *testing.T) {
		t.Parallel()
		r, _ := blocked(t, 2*time.Second)
		eventually(t, "the connection is closed", func() bool { return r.open() == 0 })
	})
	t.Run("shutdown", func(t *testing.T) {
		t.Parallel()
		r, _ := blocked(t, time.Hour)
		r.stop()
		eventually(t, "the connection is closed", func() bool { return r.open() == 0 })
	})
}
