package txn

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"kaasd/internal/metadata"
)

// blockSize is the number of IDs that one metadata commit reserves (KIP-730).
const blockSize = 1000

// The first block of a process skips minGap IDs and a random number more.
const (
	minGap = 1 << 32
	// gapDivisor limits a gap to this fraction of the remaining IDs: 2^44 at first, and
	// still 2^40 after a million starts.
	gapDivisor = 1 << 19
)

var errNoProducerIDs = errors.New("all producer IDs have been used")

// ProducerIDs allocates IDs that no producer has had. It reserves a block in the
// metadata log before using it, and a restart discards the rest of the block. It is safe
// for concurrent use.
//
// The metadata may be an old copy, while producers still hold IDs that were reserved
// after it was made. Neither the copy nor the clock can show that, so every process
// begins after a random gap. Two histories that continue one copy and issue n IDs each
// then overlap with a probability of about 2n in 2^44.
type ProducerIDs struct {
	meta    *metadata.Store
	started atomic.Bool // a block after the gap is reserved

	mu        sync.Mutex
	next, end int64 // the unused part of the current block
}

// NewProducerIDs returns an allocator that reserves its blocks in meta.
func NewProducerIDs(meta *metadata.Store) *ProducerIDs { return &ProducerIDs{meta: meta} }

// Next returns an unused ID. If the block is exhausted, it waits for a metadata
// commit. Concurrent callers may then each reserve a block, which only skips IDs.
func (p *ProducerIDs) Next(ctx context.Context) (int64, error) {
	if id, ok := p.nextInBlock(); ok {
		return id, nil
	}
	var start int64
	_, err := p.meta.Update(ctx, func(d *metadata.Draft) error {
		start = d.NextProducerID
		remaining := math.MaxInt64 - start
		if remaining < 2*minGap {
			return errNoProducerIDs
		}
		if !p.started.Load() {
			start += minGap + rand.Int64N(remaining/gapDivisor)
		}
		return d.Add(metadata.ProducerIDsReserved{Next: start + blockSize})
	})
	if err != nil {
		return 0, err
	}
	p.started.Store(true)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next, p.end = start+1, start+blockSize
	return start, nil
}

func (p *ProducerIDs) nextInBlock() (int64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == p.end {
		return 0, false
	}
	p.next++
	return p.next - 1, true
}
