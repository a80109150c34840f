package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

// Delays before a failed checkpoint is repeated.
const (
	retryDelay        = time.Second
	damagedRetryDelay = 10 * time.Second
)

// checkpoint moves all batches that were appended before the call to the archive.
func (l *Log) checkpoint(ctx context.Context) error {
	if err := l.checkpointing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.checkpointing.Release(1)

	// Producer state exists only for the log end offset, so the checkpoint ends there
	// and waits until the head has committed that offset.
	l.mu.Lock()
	c, err := archive.Checkpoint{End: l.end, Producers: l.producers.SnapshotWithIdleTimes()}, l.usable()
	l.mu.Unlock()
	if err != nil || c.End == l.archive.State().End {
		return err
	}
	if err := l.waitStored(ctx, c.End); err != nil {
		return err
	}
	t, _, err := l.snapshot()
	if err != nil {
		return err
	}
	batches := t.batches[t.archived:t.batches.search(c.End)]
	c.Data, c.Size, c.Aborted = &tailReader{ctx: ctx, session: l.session, batches: batches}, batches.size(), t.aborted
	err = l.archive.Checkpoint(ctx, c)
	l.finishCheckpoint(batches, err)
	return err
}

// finishCheckpoint records the outcome of checkpointing batches.
func (l *Log) finishCheckpoint(batches entries, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed != nil || errors.Is(err, context.Canceled):
		return
	case err == nil:
		l.session.store.metrics.checkpoints.Inc()
		return
	case wal.IsDamage(err):
		l.damage, l.retryAt = err, time.Now().Add(damagedRetryDelay)
	case errors.Is(err, archive.ErrCorrupt): // blocks are verified on download, so the local disk is at fault
		for _, e := range batches {
			e.block.Invalidate()
		}
		fallthrough
	default:
		l.retryAt = time.Now().Add(retryDelay)
	}
	l.report(opCheckpoint, err)
}

// archiveChanged follows each new manifest, even that of a checkpoint whose caller has
// stopped waiting.
func (l *Log) archiveChanged() {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.tail.archived
	if l.tail.markArchived(l.archive.State().End); l.tail.archived > before {
		l.damage = nil
		l.spread.checkpointed(l.tail.batches[l.tail.archived-1].block.added)
	}
	l.countUsage()
	l.waiters.Moved() // retention may have advanced the start
}

// publish points the root to a manifest that covers the offsets below end.
func (l *Log) publish(ctx context.Context, manifest string, end int64) error {
	if err := l.publishing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.publishing.Release(1)
	l.mu.Lock()
	err := l.closed
	l.mu.Unlock()
	if err != nil {
		return err
	}
	next := wal.Root{Manifest: manifest, Sources: l.root.Sources}
	if end >= l.inheritedEnd {
		next.Sources = []wal.Source{l.source()}
	}
	return l.writeRoot(next)
}

func (l *Log) source() wal.Source {
	return wal.Source{Incarnation: l.session.Incarnation, Epoch: l.epoch}
}

// writeRoot replaces the root, or closes the log if the broker no longer owns it. The
// caller holds publishing.
func (l *Log) writeRoot(next wal.Root) (err error) {
	if l.root, err = l.session.roots.replace(l.id, l.fence, l.root, next); err != nil {
		l.close(err)
	}
	return err
}

// DeleteRecords implements storage.Log.
func (l *Log) DeleteRecords(ctx context.Context, offset int64) (int64, error) {
	_, o, err := l.snapshot()
	if offset == -1 {
		offset = o.HighWatermark
	}
	switch {
	case err != nil:
		return 0, err
	case offset < 0 || offset > o.HighWatermark:
		o.End = o.HighWatermark
		return 0, l.outOfRange(ctx, offset, o)
	case offset <= o.Start:
		return o.Start, nil
	}
	err = l.session.detach(ctx, func(ctx context.Context) error {
		// A coordinator deletes what its later records replace. The manifest must
		// include those, so that it is complete even if a WAL object is damaged.
		if err := l.checkpoint(ctx); err != nil {
			return fmt.Errorf("checkpoint: %w", err)
		}
		_, err := l.archive.DeleteRecords(ctx, offset)
		return err
	})
	if err != nil {
		return 0, l.clientError(ctx, err)
	}
	l.waiters.Wake()
	return l.archive.State().Start, nil
}
