package server

import (
	"sync/atomic"
	"time"

	"kaasd/internal/kafka"
)

// By default, as many connections may be open as fit into Options.ConnectionMemory while they are new. But their
// stacks and buffers grow when they work, until they can fill the whole container. A limit for their full size would
// reject idle clients that do no harm. So between the two, the limit follows Options.Headroom:
//
//  1. A connection that has worked counts with what it takes, which the runtime has measured.
//  2. Any other counts at its full size, because after a restart all clients connect before any has worked.
//
// The limit changes after a garbage collection, which is when the live heap is known. It closes no connection.

// connectionCost is the estimated memory of a connection in bytes: when it is new, once it has asked for metadata,
// and once it has moved records. With TLS, the first also covers the handshake.
type connectionCost struct{ fresh, greeted, full int64 }

var (
	plaintextCost = connectionCost{8 << 10, 16 << 10, 20 << 10}
	tlsCost       = connectionCost{32 << 10, 24 << 10, 64 << 10}
)

const (
	// minConnections are allowed regardless of ConnectionMemory.
	minConnections = 64
	// settleTime is the age at which any request shows how a connection is used.
	settleTime = 30 * time.Second
)

func (o Options) hasMaxConnections() bool { return o.MaxConnections != DefaultOptions().MaxConnections }

func (o Options) connectionCost() connectionCost {
	if o.tlsListeners() > 0 {
		return tlsCost
	}
	return plaintextCost
}

// connectionsAt returns max.connections if set, and otherwise the number of that size that fits in ConnectionMemory.
func (o Options) connectionsAt(bytes int64) int {
	if o.hasMaxConnections() || o.ConnectionMemory == 0 {
		return o.MaxConnections
	}
	return int(min(max(o.ConnectionMemory/bytes, minConnections), int64(o.MaxConnections)))
}

// connectionLimit is the current limit on open connections.
type connectionLimit struct {
	growth atomic.Int64 // the sum of conn.growth

	// Guarded by Server.mu.
	current     int
	collections uint64 // of the Headroom that current is from
}

// noteRequest is called before a request is served.
func (c *conn) noteRequest(key kafka.APIKey) {
	if c.growth == 0 {
		return
	}
	movesRecords := key == kafka.KeyProduce || key == kafka.KeyFetch || key == kafka.KeyShareFetch
	if movesRecords || time.Since(c.accepted) >= settleTime {
		c.expectGrowth(0)
		return
	}
	cost := c.server.options.connectionCost()
	c.expectGrowth(cost.full - cost.greeted)
}

func (c *conn) expectGrowth(bytes int64) {
	c.server.connLimit.growth.Add(bytes - c.growth)
	c.growth = bytes
}

// updateConnectionLimit does nothing unless there was a collection. The caller holds mu.
func (s *Server) updateConnectionLimit() {
	l, cost := &s.connLimit, s.options.connectionCost()
	next := s.maxConns
	if always := s.options.connectionsAt(cost.full); always < s.maxConns && s.options.Headroom != nil {
		headroom := s.options.Headroom()
		if l.current > 0 && headroom.Collections == l.collections {
			return
		}
		l.collections = headroom.Collections
		fit := len(s.conns) + int((headroom.Bytes-l.growth.Load())/cost.full)
		// If the heap grows beside a tenant's crowd, the others must still get in. This takes from the last fifth.
		forSmallTenants := min(l.current, len(s.conns)+always/20)
		next = min(max(fit, always, forSmallTenants), s.maxConns)
	}
	if next != l.current && s.options.OnConnectionLimit != nil {
		s.options.OnConnectionLimit(next)
	}
	l.current = next
}

func (s *Server) refreshConnectionLimit() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.updateConnectionLimit()
}
