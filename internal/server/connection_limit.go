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

// connectionCost is the estimated memory of a connection in bytes.
type connectionCost struct{ fresh, full int64 }

var (
	plaintextCost = connectionCost{8 << 10, 20 << 10}
	tlsCost       = connectionCost{32 << 10, 64 << 10}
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
	worked atomic.Int64 // open connections

	// Guarded by Server.mu.
	current     int
	collections uint64 // of the Headroom that current is from
}

// noteRequest is called before a request is served.
func (c *conn) noteRequest(key kafka.APIKey) {
	if c.worked {
		return
	}
	movesRecords := key == kafka.KeyProduce || key == kafka.KeyFetch || key == kafka.KeyShareFetch
	if movesRecords || time.Since(c.accepted) >= settleTime {
		c.worked = true
		c.server.connLimit.worked.Add(1)
	}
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
		worked := l.worked.Load()
		forOthers := headroom.Bytes + (int64(len(s.conns))-worked)*cost.fresh
		next = min(max(int(worked+forOthers/cost.full), always), s.maxConns)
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
