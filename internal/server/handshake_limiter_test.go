package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/test/soak"
)

// addrConn overrides a connection's remote address.
type addrConn struct {
	net.Conn
	from netip.Addr
}

func (h *addrConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(h.from, 1234))
}

// pipeFrom is pipe with a remote address. It blocks until the connection is accepted.
func (r *testServer) pipeFrom(from netip.Addr) *client {
	r.t.Helper()
	near, far := net.Pipe()
	r.t.Cleanup(func() { near.Close() })
	r.acceptors[0].socket.(*pipeListener).conns <- &addrConn{far, from}
	return &client{near, r.t}
}

var (
	busyAddr  = netip.MustParseAddr("192.0.2.1")
	otherAddr = netip.MustParseAddr("192.0.2.2")
)

// latencyConn delays the first read after each write by one round trip.
type latencyConn struct {
	net.Conn
	trip time.Duration
	late bool // the current flight was already delayed
}

func (d *latencyConn) Read(p []byte) (int, error) {
	if !d.late {
		time.Sleep(d.trip)
		d.late = true
	}
	return d.Conn.Read(p)
}

func (d *latencyConn) Write(p []byte) (int, error) {
	d.late = false
	return d.Conn.Write(p)
}

// Stalled handshakes from one address are evicted early, and slow clients from other
// addresses are not.
func TestBusyNetworkIsEvictedFirst(t *testing.T) {
	soak.RacedInSoak(t)
	const flood = 2000
	o, config := tlsOptions(t)
	sends := func(what string) func(net.Conn) {
		return func(c net.Conn) { c.Write([]byte(what)) }
	}
	tests := map[string]struct {
		begin func(net.Conn)
		most  time.Duration // 512 at a time
	}{
		"silent":       {func(net.Conn) {}, time.Second},
		"half a hello": {sends("\x16\x03\x01\x01\x00\x01"), time.Second},
		"hello only":   {func(c net.Conn) { tls.Client(&writeOnlyConn{c}, config).Handshake() }, 6 * time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
				slow := make([]*client, 20)
				for i := range slow {
					slow[i] = r.pipeFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
				}
				var peers sync.WaitGroup
				defer peers.Wait()
				for range flood {
					peers.Go(func() { test.begin(r.pipeFrom(busyAddr)) })
				}
				synctest.Wait()
				began := time.Now()
				for _, s := range slow {
					peers.Go(func() {
						time.Sleep(handshakeGrace / 2)
						s = s.encrypted(config)
						s.send(framed([]byte("b")))
						s.receive()
					})
				}
				c := r.pipeFrom(otherAddr).encrypted(config)
				c.send(framed([]byte("a")))
				c.receive()
				if took := time.Since(began); took > test.most {
					t.Errorf("got a response after %v, want at most %v", took, test.most)
				}
			})
		})
	}
}

// Distant clients behind one NAT address all reconnect at once.
func TestReconnectBurstIsNotEvicted(t *testing.T) {
	soak.RacedInSoak(t)
	const clients, trip = 1200, 300 * time.Millisecond
	for name, version := range map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13} {
		t.Run(name, func(t *testing.T) {
			o, config := tlsOptions(t)
			config.MaxVersion = version
			bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
				var failed atomic.Int32
				var peers sync.WaitGroup
				for range clients {
					peers.Go(func() {
						far := &latencyConn{Conn: r.pipeFrom(busyAddr), trip: trip}
						if tls.Client(far, config).Handshake() != nil {
							failed.Add(1)
						}
					})
				}
				peers.Wait()
				synctest.Wait()
				if n := r.value("kaasd_tls_handshakes_total", "SSL", "failure"); n > 0 || failed.Load() > 0 {
					t.Errorf("%v of %d handshakes failed on the server and %d on the client", n, clients, failed.Load())
				}
			})
		})
	}
}

func TestTrickledBytesDoNotResetPeerTimer(t *testing.T) {
	o, _ := tlsOptions(t)
	o.Handshakes = 2
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		began := time.Now()
		var peers sync.WaitGroup
		for range 2 {
			c := r.pipeFrom(busyAddr)
			c.send([]byte("\x16\x03\x01\x01\x00"))
			peers.Go(func() {
				for {
					time.Sleep(100 * time.Millisecond)
					if _, err := c.Write([]byte{1}); err != nil {
						return
					}
				}
			})
		}
		r.pipeFrom(otherAddr)
		if took := time.Since(began); took < helloTimeout || took > helloTimeout+2*evictInterval {
			t.Errorf("accepted after %v, want about %v", took, helloTimeout)
		}
		r.end()
		peers.Wait()
	})
}

func TestCPUWaitPausesPeerTimer(t *testing.T) {
	o, config := tlsOptions(t)
	o.Handshakes = 2
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		for range limit.CPUSlots() {
			acquireCPU(r.handshakes.cpu)
		}
		var peers sync.WaitGroup
		for range 2 {
			c := r.pipeFrom(busyAddr).encrypted(config)
			peers.Go(func() {
				c.Write(framed([]byte("a")))
				if got, err := readFrame(c); string(got) != "a" {
					t.Errorf("got %q and %v", got, err)
				}
			})
		}
		peers.Go(func() { r.pipeFrom(otherAddr) })
		time.Sleep(handshakeGrace - time.Second)
		for range limit.CPUSlots() {
			r.handshakes.cpu.Release(1)
		}
		peers.Wait()
	})
}

// limiterWith returns a limiter with the given number of handshakes per address, all
// started at then.
func limiterWith(slots int, then time.Time, many map[netip.Addr]int) *handshakeLimiter {
	w := newHandshakeLimiter(slots)
	for from, n := range many {
		for range n {
			c := &conn{socket: &addrConn{from: from}, accepted: then, transport: &tlsTransport{}}
			c.transport.peer.deadline.Store(then.Add(helloTimeout).UnixNano())
			w.track(c)
		}
	}
	return &w
}

func TestPickVictim(t *testing.T) {
	a, b := netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("::ffff:192.0.2.8")
	many := func(n int) map[netip.Addr]int { return map[netip.Addr]int{a: n, b: 1} }
	network := map[netip.Addr]int{}
	for i := range 32 {
		network[netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 15: byte(i)})] = 1
	}
	tests := map[string]struct {
		many map[netip.Addr]int
		age  time.Duration
		from netip.Addr
		want error
	}{
		"busy and slow":                   {many(32), helloTimeout, a, errBusyNetwork},
		"busy and fast":                   {many(32), helloTimeout - 1, netip.Addr{}, nil},
		"not busy":                        {many(31), handshakeGrace, netip.Addr{}, nil},
		"not busy, past the grace period": {map[netip.Addr]int{a: 31}, handshakeGrace + 1, a, errSlowHandshake},
		"the larger of two":               {map[netip.Addr]int{a: 40, b: 41}, helloTimeout, b, errBusyNetwork},
		"IPv6 network":                    {network, helloTimeout, netip.MustParseAddr("2001:db8::"), errBusyNetwork},
		"empty":                           {nil, 0, netip.Addr{}, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			w := limiterWith(512, now.Add(-test.age), test.many)
			c, err := w.pickVictim(now)
			if !errors.Is(err, test.want) || (c == nil) != (err == nil) {
				t.Fatalf("got %v and %v, want %v", c, err, test.want)
			}
			if c == nil {
				return
			}
			from := kafka.Network(test.from)
			if got := networkOf(c.socket.RemoteAddr()); got != from {
				t.Errorf("got a victim from %v, want %v", got, from)
			}
			before := len(w.byNetwork[from])
			if w.untrack(c); len(w.byNetwork[from]) != before {
				t.Error("the victim was not removed")
			}
		})
	}
}

func TestPickVictimPrefersOldest(t *testing.T) {
	now := time.Now()
	w := newHandshakeLimiter(512)
	for i := range 50 {
		age := handshakeGrace + time.Duration(1+i*7%50)*time.Second
		w.track(&conn{socket: &addrConn{from: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})}, accepted: now.Add(-age), transport: &tlsTransport{}})
	}
	for i := 50; i > 0; i-- {
		c, err := w.pickVictim(now)
		if !errors.Is(err, errSlowHandshake) || now.Sub(c.accepted) != handshakeGrace+time.Duration(i)*time.Second {
			t.Fatalf("got %v, want the handshake of age %v", err, handshakeGrace+time.Duration(i)*time.Second)
		}
	}
}

func BenchmarkPick(b *testing.B) {
	each := map[netip.Addr]int{}
	for i := range 512 {
		each[netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})] = 1
	}
	now := time.Now()
	for name, many := range map[string]map[netip.Addr]int{"one address": {busyAddr: 512}, "512 addresses": each} {
		b.Run(name, func(b *testing.B) {
			w := limiterWith(512, now, many)
			for b.Loop() {
				if c, _ := w.pickVictim(now); c != nil {
					b.Fatal("unexpected victim")
				}
			}
		})
	}
}

func TestLaterWritesDoNotResetPeerTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		go io.Copy(io.Discard, near)
		w := &tlsTransport{Conn: far}
		for _, want := range []time.Duration{replyTimeout, replyTimeout * 2 / 3, replyTimeout / 3} {
			if _, err := w.Write([]byte("server message")); err != nil {
				t.Fatal(err)
			}
			if w.peer.left != want {
				t.Errorf("the peer has %v left, want %v", w.peer.left, want)
			}
			w.peer.resume()
			time.Sleep(replyTimeout / 3)
			w.peer.pause()
		}
	})
}
