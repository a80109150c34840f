package server

import (
	"slices"
	"time"
)

const (
	disconnectInterval = 750 * time.Millisecond // detects a disconnect within a second
	reclaimInterval    = 25 * time.Millisecond  // while a pool has waiters
)

// monitor wakes paused connections whose client has disconnected, and reclaims
// request memory. It runs until the server stops.
func (s *Server) monitor() {
	ticker := time.NewTicker(disconnectInterval)
	defer ticker.Stop()
	var scan disconnectScan
	var reclaim, nextBatch <-chan time.Time // nil unless scheduled
	for {
		contended := false
		select {
		case <-ticker.C:
			s.scanDisconnects(&scan)
			s.pools.arena.Trim()
		case <-s.pools.contended:
			contended = true
		case now := <-reclaim:
			s.scanDisconnects(&scan) // disconnected clients need no memory
			reclaim, contended = nil, s.reclaimMemory(now)
		case <-nextBatch:
			nextBatch = nil
			scan.disconnectBatch()
		case <-s.stopping:
			return
		}
		if contended && reclaim == nil {
			reclaim = time.After(reclaimInterval)
		}
		if len(scan.toDisconnect) > 0 && nextBatch == nil {
			nextBatch = time.After(disconnectBatchInterval)
		}
	}
}

// disconnectScan is the monitor's state between scans.
type disconnectScan struct {
	toDisconnect []*conn

	// Scratch space.
	hungUp []uint64
	paused []*conn
}

// scanDisconnects queues the paused connections of disconnected clients and
// wakes the first batch.
func (s *Server) scanDisconnects(scan *disconnectScan) {
	scan.hungUp = s.hangups.poll(scan.hungUp[:0])
	scan.paused = s.pausedConns(scan.paused[:0], scan.hungUp)
	for _, c := range scan.paused {
		if !c.disconnectQueued && (c.hangupSeen.Load() || !c.watched && c.peerGone()) {
			c.disconnectQueued = true
			scan.toDisconnect = append(scan.toDisconnect, c)
		}
	}
	clear(scan.paused)
	scan.disconnectBatch()
}

func (d *disconnectScan) disconnectBatch() {
	n := min(disconnectBatch, len(d.toDisconnect))
	for _, c := range d.toDisconnect[:n] {
		c.disconnect()
	}
	d.toDisconnect = slices.Delete(d.toDisconnect, 0, n)
}

// pausedConns sets hangupSeen for the hungUp connections and appends all
// paused connections to dst.
func (s *Server) pausedConns(dst []*conn, hungUp []uint64) []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range hungUp {
		if c := s.conns[id]; c != nil {
			c.hangupSeen.Store(true)
		}
	}
	for _, c := range s.conns {
		if c.paused.Load() {
			dst = append(dst, c)
		}
	}
	return dst
}
