package server

import (
	"slices"
	"time"
)

// disconnectInterval is how often the peers of connections that do not read are looked
// at: within a second means before it has passed.
const disconnectInterval = 750 * time.Millisecond

// Peers that have gone by the thousand are ended little by little: all at once would be
// in the way of every request.
const (
	abortBatch    = 32 // connections at a time
	abortInterval = 2 * time.Millisecond
)

// monitor ends the connections that do not read and whose peer is gone, and hurries
// those who hold memory that others wait for, until the server stops.
func (s *Server) monitor() {
	gone, slow, ends := time.NewTicker(disconnectInterval), newAlarm(), newAlarm()
	defer gone.Stop()
	defer slow.Stop()
	defer ends.Stop()
	var l disconnectScan
	for {
		select {
		case <-gone.C:
			s.scanDisconnects(&l)
		case <-s.pools.wanted:
			slow.in(reclaimInterval)
		case now := <-slow.C:
			slow.rang()
			s.scanDisconnects(&l) // who has gone needs none
			if s.hurryAll(now) {
				slow.in(reclaimInterval)
			}
		case <-ends.C:
			ends.rang()
			l.endSome()
		case <-s.stopping:
			return
		}
		if len(l.gone) > 0 {
			ends.in(abortInterval)
		}
	}
}

// disconnectScan is what the lookout has seen, and memory that it uses again.
type disconnectScan struct {
	heard []uint64
	still []*conn
	gone  []*conn // whose end is still to come
}

// scanDisconnects looks once at all connections that do not read, and ends some of those whose
// peers have gone.
func (s *Server) scanDisconnects(l *disconnectScan) {
	l.heard = s.hangups.poll(l.heard[:0])
	l.still = s.pausedConns(l.still[:0], l.heard)
	for _, c := range l.still {
		if !c.abortQueued && (c.disconnected.Load() || !c.watched && c.peerGone()) {
			c.abortQueued = true
			l.gone = append(l.gone, c)
		}
	}
	clear(l.still)
	l.endSome()
}

// endSome ends connections whose peers have gone.
func (l *disconnectScan) endSome() {
	some := l.gone[:min(abortBatch, len(l.gone))]
	for _, c := range some {
		c.abort(errDisconnected)
	}
	l.gone = slices.Delete(l.gone, 0, len(some))
}

// pausedConns notes whose peers were heard to go, and appends the connections that
// do not read.
func (s *Server) pausedConns(to []*conn, heard []uint64) []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range heard {
		if c := s.conns[id]; c != nil {
			c.disconnected.Store(true)
		}
	}
	for _, c := range s.conns {
		if c.paused.Load() {
			to = append(to, c)
		}
	}
	return to
}
