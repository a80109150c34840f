package server

import "kaasd/internal/server/mempool"

// pools divides queued.max.request.bytes so that unauthenticated clients cannot
// delay authenticated ones, and unread responses cannot delay Produce.
type pools struct {
	unauthenticated, produce, other *mempool.Pool
	arena                           *mempool.Arena // for large Produce frames
	contended                       chan struct{}  // wakes the monitor; capacity 1
}

func newPools(total int64) pools {
	unauthenticated, other := max(total/8, mempool.LargeBytes), total/4
	contended := make(chan struct{}, 1)
	return pools{
		unauthenticated: mempool.New(unauthenticated, contended),
		produce:         mempool.NewWithReserve(total-unauthenticated-other, contended),
		other:           mempool.New(other, contended),
		arena:           mempool.NewArena(total / 2),
		contended:       contended,
	}
}

func (p pools) all() [3]*mempool.Pool { return [3]*mempool.Pool{p.unauthenticated, p.produce, p.other} }

// of returns the pool for a frame that starts with head.
func (p pools) of(session Session, head []byte) *mempool.Pool {
	switch {
	case !session.Established():
		return p.unauthenticated
	case isProduce(head):
		return p.produce
	}
	return p.other
}
