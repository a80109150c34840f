package server

import (
	"kaasd/internal/kafka"
	"kaasd/internal/server/mempool"
)

// pools divides queued.max.request.bytes so that unauthenticated clients cannot
// delay authenticated ones, and unread responses cannot delay Produce.
//
// Fetches have a pool beside those. A consumer that has caught up holds memory nearly all the time, so
// in a shared pool, enough such consumers would make every offset commit queue behind further fetches.
type pools struct {
	unauthenticated, produce, fetch, other *mempool.Pool

	arena     *mempool.Arena // for large Produce frames
	contended chan struct{}  // wakes the monitor; capacity 1
}

func newPools(total, fetch int64) pools {
	unauthenticated, other := max(total/8, mempool.LargeBytes), total/4
	contended := make(chan struct{}, 1)
	return pools{
		unauthenticated: mempool.New(unauthenticated, contended),
		produce:         mempool.NewWithReserve(total-unauthenticated-other, contended),
		fetch:           mempool.New(max(fetch, other), contended),
		other:           mempool.New(other, contended),
		arena:           mempool.NewArena(total / 2),
		contended:       contended,
	}
}

func (p pools) all() [4]*mempool.Pool {
	return [4]*mempool.Pool{p.unauthenticated, p.produce, p.fetch, p.other}
}

// of returns the pool for a frame that starts with head.
func (p pools) of(session Session, head []byte) *mempool.Pool {
	if !session.Established() {
		return p.unauthenticated
	}
	switch keyOf(head) {
	case kafka.KeyProduce:
		return p.produce
	case kafka.KeyFetch, kafka.KeyShareFetch:
		return p.fetch
	}
	return p.other
}
