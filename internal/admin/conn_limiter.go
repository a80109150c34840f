package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/admin/webconfig"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// MaxConnections is the default of Options.MaxConnections.
const MaxConnections = 256

// connLimiter is a listener that limits open connections. At the limit, a new connection
// evicts one from the address that has the most: the longest idle, or else the one with
// the oldest request. A client that holds many connections thus evicts its own and
// cannot block a scrape.
type connLimiter struct {
	net.Listener
	maxConns int
	log      *zap.Logger

	mu         sync.Mutex
	conns      map[*limitedConn]struct{}
	logLimiter limit.LogLimiter
}

func newConnLimiter(l net.Listener, maxConns int, log *zap.Logger) *connLimiter {
	return &connLimiter{Listener: l, maxConns: maxConns, log: log, conns: map[*limitedConn]struct{}{}}
}

type limitedConn struct {
	net.Conn
	limiter *connLimiter
	from    netip.Prefix // invalid for a non-IP peer
	busy    bool         // a request is in progress
	since   time.Time    // last change of state
}

// Accept implements net.Listener.
func (l *connLimiter) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	addr, _ := netip.ParseAddr(webconfig.HostOf(nc.RemoteAddr().String()))
	c := &limitedConn{Conn: nc, limiter: l, from: kafka.Network(addr), since: time.Now()}
	if victim := l.add(c); victim != nil {
		victim.Close()
		if suppressed, ok := l.logLimiter.Allow("", "", c.since); ok {
			l.log.Warn("closed an HTTP connection to stay within http.max.connections", zap.Stringer("peer", victim.RemoteAddr()),
				zap.Int("http.max.connections", l.maxConns), zap.Int("suppressed", suppressed))
		}
	}
	return c, nil
}

// add registers c and returns the connection to close, if any.
func (l *connLimiter) add(c *limitedConn) (victim *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) >= l.maxConns {
		victim = l.pickVictim(c.from)
		delete(l.conns, victim)
	}
	l.conns[c] = struct{}{}
	return victim
}

// pickVictim selects the connection to evict for a new one from the given network.
func (l *connLimiter) pickVictim(from netip.Prefix) *limitedConn {
	perNetwork := map[netip.Prefix]int{from: 1}
	for c := range l.conns {
		perNetwork[c.from]++
	}
	var victim *limitedConn
	for c := range l.conns {
		if victim == nil || c.evictsBefore(victim, perNetwork) {
			victim = c
		}
	}
	return victim
}

func (c *limitedConn) evictsBefore(other *limitedConn, perNetwork map[netip.Prefix]int) bool {
	if mine, theirs := perNetwork[c.from], perNetwork[other.from]; mine != theirs {
		return mine > theirs
	}
	if c.busy != other.busy {
		return other.busy
	}
	return c.since.Before(other.since)
}

// Close closes the connection and frees its slot.
func (c *limitedConn) Close() error {
	c.limiter.mu.Lock()
	delete(c.limiter.conns, c)
	c.limiter.mu.Unlock()
	return c.Conn.Close()
}

// onStateChange is the http.Server.ConnState hook.
func (l *connLimiter) onStateChange(nc net.Conn, state http.ConnState) {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	if m, ok := nc.(*handshakeConn); ok {
		if state == http.StateActive {
			m.markEstablished()
		}
		nc = m.Conn
	}
	c, ok := nc.(*limitedConn)
	if !ok || state != http.StateActive && state != http.StateIdle {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c.busy, c.since = state == http.StateActive, time.Now()
}
