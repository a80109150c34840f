package topiccopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// planEnd names an open transaction that holds back the end of a partition.
func (c *Copy) planEnd(ctx context.Context, p *client.Partition) error {
	switch s := c.Source.(type) {
	case Live:
		if p.Stable < p.End {
			c.noteHeldBack(*p, s.Cluster.OpenTransaction(ctx, *p))
		}
	case *Backup:
		if c.KeepOffsets {
			return c.withReader(func() error { return c.planBackupEnd(ctx, s, p) })
		}
	}
	return nil
}

func (c *Copy) noteHeldBack(p client.Partition, transaction string) {
	c.Notef("note: %s is copied up to offset %d of %d, where %s is open", p, p.Stable, p.End, transaction)
}

// planBackupEnd lowers p.Stable to the first open transaction. That can have committed since, and
// a run from a newer source compares only the tail, so it would not notice a gap in its place.
func (c *Copy) planBackupEnd(ctx context.Context, b *Backup, p *client.Partition) error {
	open, err := b.uncommitted(b.logOf(p.Topic, p.Index))
	if err != nil {
		return b.damaged(err)
	}
	if len(open) == 0 {
		return nil
	}
	first := slices.MinFunc(open, func(a, b storage.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	transaction := fmt.Sprint("the transaction of producer ", first.ProducerID)
	if c.AbortOpen {
		c.Notef("warning: %s is open at offset %d of %s, and becomes a gap; do not continue this copy from a newer source",
			transaction, first.FirstOffset, p)
		return nil
	}
	whole := *p
	p.Stable = max(first.FirstOffset, p.Start)
	c.noteHeldBack(*p, transaction)
	// Unlike with a live source, the same command would never copy the rest.
	return readRecords(ctx, b, &whole, p.Stable, false, func(r record.Record, _ record.Batch) error {
		c.omitted = append(c.omitted, fmt.Errorf("the committed records from offset %d of %s follow an open transaction, "+
			"and were not copied (continue from a newer source, or if there is none, add --abort-open)", r.Offset, p))
		return errEnough
	})
}
