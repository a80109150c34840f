package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/tenant/stored"
)

// Source has the topics to copy. Describe may be called concurrently for different topics, and Read
// for different partitions.
type Source interface {
	Topics(ctx context.Context) ([]string, error)
	// Tenants returns those whose prefixes are part of the source's names.
	Tenants(ctx context.Context) []*stored.Tenant
	Describe(ctx context.Context, topic string) (Description, error)
	Groups(ctx context.Context) ([]Group, error)
	// Read passes the committed batches from an offset up to p.Stable to visit, until that fails.
	// It may add earlier ones. A batch is valid only during the call.
	//
	// If the log's start passes the position, Read raises p.Start and continues there. With follow,
	// it also raises p.Stable with each response, and so ends only at the current end of the log.
	Read(ctx context.Context, p *client.Partition, from int64, follow bool, visit func(record.Batch) error) error
}

// Description is a topic of the source.
type Description struct {
	Partitions []client.Partition
	Configs    []client.TopicConfig // without those whose value is unknown
	Sizes      map[int32]int64      // in bytes, where they are known
}

// Group is a group of the source. Err is set if its offsets cannot be read.
type Group struct {
	client.Group
	Offsets client.Offsets
	Err     error
}

// errEnough ends readRecords without an error.
var errEnough = errors.New("no more records are needed")

// readRecords passes the committed records from an offset up to p.Stable to visit.
func readRecords(
	ctx context.Context, s Source, p *client.Partition, from int64, follow bool,
	visit func(record.Record, record.Batch) error,
) error {
	err := s.Read(ctx, p, from, follow, func(b record.Batch) error {
		return visitRecords(p, b, from, visit)
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// visitRecords is readRecords for one batch.
func visitRecords(p *client.Partition, b record.Batch, from int64, visit func(record.Record, record.Batch) error) error {
	if b.NextOffset() <= from {
		return nil
	}
	for r, err := range b.Records() {
		if err != nil {
			return fmt.Errorf("the batch at offset %d of %s is damaged: %w", b.BaseOffset(), p, err)
		}
		if r.Offset < max(from, p.Start) || r.Offset >= p.Stable {
			continue
		}
		if err := visit(r, b); err != nil {
			return err
		}
	}
	return nil
}

// onlyCommitted returns a visitor of consecutive batches that drops markers and the aborted
// transactions, of which it needs only the producers and first offsets.
func onlyCommitted(aborted []storage.AbortedTxn, visit func(record.Batch) error) func(record.Batch) error {
	slices.SortFunc(aborted, func(a, b storage.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	aborting := map[int64]bool{}
	return func(b record.Batch) error {
		for len(aborted) > 0 && aborted[0].FirstOffset < b.NextOffset() {
			aborting[aborted[0].ProducerID] = true
			aborted = aborted[1:]
		}
		switch {
		case b.Control():
			delete(aborting, b.ProducerID())
			return nil
		case b.Transactional() && aborting[b.ProducerID()]:
			return nil
		}
		return visit(b)
	}
}
