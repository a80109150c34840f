package server

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// The Go runtime polls the network when a processor is idle, and otherwise only
// every 10 ms. To keep request latency low, bursts of connection work are split
// into batches with pauses between them.
const (
	pacingPause = time.Millisecond
	rejectBatch = 16  // rejections per pause, on one listener
	closeBatch  = 16  // closes per pause; each takes 25 us or more
	closeSample = 256 // closes between comparisons with the accept rate

	abortBatch    = 32 // disconnected clients that the monitor wakes at once
	abortInterval = 2 * time.Millisecond
)

// acquireCPU waits for a slot of a CPU semaphore. Holders never wait for a
// peer, so the wait needs no cancellation.
func acquireCPU(cpu *semaphore.Weighted) { _ = cpu.Acquire(context.Background(), 1) }

// paceRejections is called by an accept loop after each quota rejection.
func (s *Server) paceRejections(a *acceptor) {
	if a.rejected++; a.rejected%rejectBatch == 0 {
		s.sleep(pacingPause)
	}
}

// closePacer spreads out the cleanup after a mass disconnect.
type closePacer struct {
	cpu      *semaphore.Weighted // held while closing a connection
	closed   atomic.Uint64
	accepted atomic.Uint64 // at the last sample
	enabled  atomic.Bool
}

// pace is called after each close, with the total of accepted connections. It
// pauses only while closes far outnumber accepts; otherwise a backlog would grow.
func (p *closePacer) pace(accepted uint64) {
	closed := p.closed.Add(1)
	if closed%closeSample == 0 {
		p.enabled.Store(accepted-p.accepted.Swap(accepted) < closeSample/4)
	}
	if closed%closeBatch == 0 && p.enabled.Load() {
		time.Sleep(pacingPause)
	}
}

// A connection yields the CPU after running this long: between requests, and between the
// reads of a large frame (500 us is about 1 MiB).
const (
	requestSlice = 50 * time.Microsecond
	readSlice    = 500 * time.Microsecond
)

// startSliceIfWaited starts a new time slice if the connection has waited since its last
// request. Otherwise the wait would count as running, and it would yield at once.
func (c *conn) startSliceIfWaited(now time.Time) {
	if now.Sub(c.lastActive) >= requestSlice {
		c.sliceStart = now
	}
}

// yield lets other goroutines run if the connection has used up its time slice, and
// returns the time at which it continues. A client that pipelines requests never blocks
// the goroutine, which would otherwise run for 10 ms until preempted.
func (c *conn) yield(now time.Time, slice time.Duration) time.Time {
	if now.Sub(c.sliceStart) < slice {
		return now
	}
	runtime.Gosched()
	c.sliceStart = time.Now()
	return c.sliceStart
}
