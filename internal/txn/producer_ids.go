package txn

import (
	"context"
	"sync"

	"kaasd/internal/metadata"
)

// blockSize is the number of IDs that one metadata commit reserves (KIP-730).
const blockSize = 1000

// ProducerIDs allocates IDs that are unique across restarts. It reserves a block
// in the metadata log before using it, and a restart discards the rest of the
// block. It is safe for concurrent use.
type ProducerIDs struct {
	meta *metadata.Store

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
		return d.Add(metadata.ProducerIDsReserved{Next: start + blockSize})
	})
	if err != nil {
		return 0, err
	}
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
