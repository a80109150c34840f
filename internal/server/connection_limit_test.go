package server

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/limit"
)

func TestConnectionsFitIntoMemory(t *testing.T) {
	plain := []Listener{{Protocol: Plaintext}, {Protocol: SASLPlaintext}}
	withTLS := append(plain, Listener{Protocol: SASLSSL})
	unset := DefaultOptions().MaxConnections
	for _, c := range []struct {
		listeners  []Listener
		memory     int64
		configured int
		want       int
	}{
		{plain, 0, unset, unset},
		{plain, 224 << 20, unset, 14336},
		{withTLS, 224 << 20, unset, 3584},
		{withTLS, 1 << 20, unset, minConnections},
		{plain, 1 << 60, unset, unset},
		{withTLS, 224 << 20, 100_000, 100_000},
		{plain, 224 << 20, 10, 10},
	} {
		o := Options{Listeners: c.listeners, ConnectionMemory: c.memory / 2}
		if got := o.connectionsAt(o.connectionCost().fresh, c.configured); got != c.want {
			t.Errorf("%d listeners, %d bytes, max.connections %d: got %d, want %d", len(c.listeners), c.memory, c.configured, got, c.want)
		}
	}
	o := testOptions()
	o.ConnectionMemory = 1
	if r := start(t, o, &handler{serve: echo}); r.connLimit.ceiling.Load() != minConnections {
		t.Errorf("got a limit of %d connections with a tiny budget, want %d", r.connLimit.ceiling.Load(), minConnections)
	}
}

// crowdedServer has ConnectionMemory for 100 connections at their full size, or 250 new ones.
type crowdedServer struct {
	*testServer
	headroom atomic.Pointer[limit.Headroom]
	limit    atomic.Int64 // as last reported
}

func withCrowdedServer(t *testing.T, maxConnections int, f func(*testing.T, *crowdedServer)) {
	s := &crowdedServer{}
	s.headroom.Store(&limit.Headroom{})
	o := testOptions()
	o.MaxConnections = maxConnections
	o.ConnectionMemory = 100 * plaintextCost.full
	o.Headroom = func() limit.Headroom { return *s.headroom.Load() }
	o.OnConnectionLimit = func(n int) { s.limit.Store(int64(n)) }
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		s.testServer = r
		f(t, s)
	})
}

// collect ends a garbage collection with headroom for that many connections at their full size.
func (s *crowdedServer) collect(connections int64) {
	s.headroom.Store(&limit.Headroom{Bytes: connections * plaintextCost.full, Collections: s.headroom.Load().Collections + 1})
}

// connect opens that many connections, and returns those that are served the request.
func (s *crowdedServer) connect(n int, request []byte) (served []*client) {
	for range n {
		c := s.pipe()
		if _, err := c.Write(request); err == nil {
			c.receive()
			served = append(served, c)
		}
	}
	return served
}

func (s *crowdedServer) wantLimit(want int64, when string) {
	s.t.Helper()
	time.Sleep(disconnectInterval)
	synctest.Wait()
	if got := s.limit.Load(); got != want {
		s.t.Errorf("%s, the limit is %d, want %d", when, got, want)
	}
}

var metadataFrame = framed([]byte("\x00\x03"))

func TestConnectionsAreAdmittedWhileTheyFit(t *testing.T) {
	unset := DefaultOptions().MaxConnections
	for _, tt := range []struct {
		name                 string
		maxConnections, want int
		headroom             int64
	}{
		{"without headroom", unset, 100, -50},
		{"with some", unset, 170, 170},
		{"with plenty", unset, 250, 1000},
		{"max.connections", 280, 280, -50},
	} {
		withCrowdedServer(t, tt.maxConnections, func(t *testing.T, s *crowdedServer) {
			s.collect(tt.headroom)
			if got := len(s.connect(300, produceFrame(""))); got != tt.want || s.limit.Load() != int64(tt.want) {
				t.Errorf("%s: got %d connections under a limit of %d, want %d", tt.name, got, s.limit.Load(), tt.want)
			}
		})
	}
}

func TestChangedMaxConnectionsNeedsNoCollection(t *testing.T) {
	withCrowdedServer(t, unsetConnections, func(t *testing.T, s *crowdedServer) {
		s.collect(170)
		s.wantLimit(170, "by default")
		s.SetConnectionLimits(280, unsetConnections)
		s.wantLimit(280, "above what the memory allows")
		s.SetConnectionLimits(5, unsetConnections)
		s.wantLimit(5, "lowered")
		s.SetConnectionLimits(unsetConnections, unsetConnections)
		s.wantLimit(170, "lifted")
	})
}

func TestFallingLimitLeavesAFewConnectionsOnce(t *testing.T) {
	withCrowdedServer(t, DefaultOptions().MaxConnections, func(t *testing.T, s *crowdedServer) {
		s.collect(200)
		s.connect(180, produceFrame(""))
		for _, want := range []int{5, 0} {
			s.collect(-30)
			if got := len(s.connect(20, produceFrame(""))); got != want {
				t.Errorf("got %d more connections, want %d", got, want)
			}
		}
	})
}

func TestConnectionCountsAtItsFullSizeUntilItHasWorked(t *testing.T) {
	withCrowdedServer(t, DefaultOptions().MaxConnections, func(t *testing.T, s *crowdedServer) {
		s.collect(150)
		var all []*client
		for range 150 {
			all = append(all, s.pipe())
		}
		synctest.Wait()
		s.collect(90) // the new connections have taken the rest
		s.wantLimit(150, "before any request")
		for _, c := range all {
			c.send(metadataFrame)
			c.receive()
		}
		s.collect(30)
		s.wantLimit(150, "before any has worked")

		for _, c := range all[:50] {
			c.send(produceFrame(""))
			c.receive()
		}
		s.wantLimit(150, "before their memory is known")
		s.collect(30)
		s.wantLimit(160, "after 50 have worked without growing")

		time.Sleep(settleTime)
		for _, c := range all[50:] {
			c.send(metadataFrame)
			c.receive()
		}
		s.collect(30)
		s.wantLimit(180, "after the others have shown that they only ask for metadata")

		for _, c := range all[:100] {
			c.Close()
		}
		synctest.Wait()
		s.collect(120)
		s.wantLimit(170, "after 100 have left")
	})
}
