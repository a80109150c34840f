package server

import (
	"errors"
	"time"

	"kaasd/internal/server/mempool"
)

// These stricter limits apply to requests that hold memory of a pool with waiters.
const (
	contendedReadWindow   = 3 * time.Second        // per contendedReadBytes of a large frame
	contendedSmallTimeout = 100 * time.Millisecond // for a small frame; see readSmall
	contendedWriteTimeout = time.Second            // per writeStep of a response
)

var (
	errSlowRequest  = frameErrorf("request arrived too slowly while other requests were waiting for memory")
	errSlowResponse = errors.New("response was read too slowly while other requests were waiting for memory")
)

// contendedReadBytes returns the progress that a frame must make per
// contendedReadWindow: enough to finish within the clients' default
// request.timeout.ms, but between 48 and 160 KiB.
func contendedReadBytes(size int) int {
	const (
		windows = int(30 * time.Second / contendedReadWindow)
		minimum = paceBytes * int(contendedReadWindow) / int(paceWindow)
	)
	return min(max(size/windows, minimum), paceBytes)
}

// reclaimMemory runs one pass over each pool with waiters and reports whether
// there was any.
func (s *Server) reclaimMemory(now time.Time) (contended bool) {
	for _, pool := range s.pools.all() {
		if pool.Stats().Waiting > 0 {
			contended = true
			s.reclaimFrom(pool, now)
		}
	}
	return contended
}

// reclaimFrom wakes some parked requests and aborts connections that hold
// memory without making progress.
func (s *Server) reclaimFrom(pool *mempool.Pool, now time.Time) {
	stalled := func(progress int64, timeout time.Duration) bool {
		return progress != 0 && now.UnixNano()-progress > int64(timeout)
	}
	reclaimer := pool.NewReclaimer(now)
	for _, c := range s.connections() {
		if p := c.parked.Load(); p != nil && reclaimer.Select(p.memory) {
			p.cancel()
		}
		switch {
		case c.pool.Load() != pool:
		case stalled(c.readProgress.Load(), contendedReadWindow):
			c.abort(errSlowRequest)
		case stalled(c.writeProgress.Load(), contendedWriteTimeout):
			c.abort(errSlowResponse)
		}
	}
}
