package server

import (
	"math"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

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
	// unsetConnections is the default of max.connections and max.connections.per.ip.
	unsetConnections = math.MaxInt32
	// minConnections are allowed regardless of ConnectionMemory.
	minConnections = 64
	// settleTime is the age at which any request shows how a connection is used.
	settleTime = 30 * time.Second
)

func (o Options) connectionCost() connectionCost {
	if o.tlsListeners() > 0 {
		return tlsCost
	}
	return plaintextCost
}

// connectionsAt returns maxConnections if set, and otherwise the number of that size that fits in ConnectionMemory.
func (o Options) connectionsAt(bytes int64, maxConnections int) int {
	if maxConnections != unsetConnections || o.ConnectionMemory == 0 {
		return maxConnections
	}
	return int(min(max(o.ConnectionMemory/bytes, minConnections), unsetConnections))
}

// connectionLimit is the current limit on open connections.
type connectionLimit struct {
	growth  atomic.Int64 // the sum of conn.growth
	ceiling atomic.Int64 // upper bound of current, from max.connections, memory and file descriptors

	// Guarded by Server.mu.
	total       int    // max.connections
	perIP       int    // max.connections.per.ip
	descriptors uint64 // the process's limit on file descriptors; 0 if unknown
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

// SetConnectionLimits replaces max.connections and max.connections.per.ip for new connections (KIP-308).
// It closes no connection.
func (s *Server) SetConnectionLimits(total, perIP int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connLimit.perIP = perIP
	if total != s.connLimit.total {
		s.connLimit.total = total
		s.resetConnectionLimit()
	}
}

// resetConnectionLimit derives the limit anew, without waiting for a collection. The caller holds mu.
func (s *Server) resetConnectionLimit() {
	l := &s.connLimit
	ceiling := s.options.connectionsAt(s.options.connectionCost().fresh, l.total)
	if l.descriptors > 0 {
		ceiling = min(ceiling, connectionsForDescriptors(l.descriptors))
	}
	if ceiling < l.total && l.total != unsetConnections {
		s.log.Warn("file descriptor limit is too low for max.connections; raise it with ulimit -n or LimitNOFILE",
			zap.Int("max.connections", l.total), zap.Int("connections", ceiling), zap.Uint64("descriptors", l.descriptors))
	}
	l.ceiling.Store(int64(ceiling))
	l.current = 0
	s.updateConnectionLimit()
}

// updateConnectionLimit does nothing unless there was a collection. The caller holds mu.
func (s *Server) updateConnectionLimit() {
	l, cost := &s.connLimit, s.options.connectionCost()
	ceiling := int(l.ceiling.Load())
	next := ceiling
	if always := s.options.connectionsAt(cost.full, l.total); always < ceiling && s.options.Headroom != nil {
		headroom := s.options.Headroom()
		if l.current > 0 && headroom.Collections == l.collections {
			return
		}
		l.collections = headroom.Collections
		fit := len(s.conns) + int((headroom.Bytes-l.growth.Load())/cost.full)
		// If the heap grows beside a tenant's crowd, the others must still get in. This takes from the last fifth.
		forSmallTenants := min(l.current, len(s.conns)+always/20)
		next = min(max(fit, always, forSmallTenants), ceiling)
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
