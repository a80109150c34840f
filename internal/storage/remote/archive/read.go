package archive

import (
	"context"
	"errors"
	"io"
	"sort"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// Read is storage.Log.Read for the archived batches below offset limit, except that it
// does not set Slice.Offsets. The batches come from one block. tail lists, in marker
// order, at least the aborted transactions whose marker is not archived yet.
func (l *Log) Read(ctx context.Context, r storage.Read, limit int64, tail []storage.AbortedTxn) (out storage.Slice, err error) {
	ctx = l.forRead(ctx, r.Reader)
	err = l.query(ctx, func(m *manifest) (err error) {
		out, err = l.read(ctx, m, r, limit, tail)
		if missed, ok := errors.AsType[*missError](err); ok {
			out, err = storage.Slice{Loading: missed.retry, Queued: missed.queued}, nil
		}
		return err
	})
	return out, err
}

func (l *Log) read(ctx context.Context, m *manifest, r storage.Read, limit int64, tail []storage.AbortedTxn) (out storage.Slice, err error) {
	if r.Offset < m.Start {
		return out, kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is below the log start offset %d", r.Offset, m.Start)
	}
	nothingFits := r.MaxBytes < record.HeaderSize && !r.AtLeast1
	if r.Offset >= min(limit, m.End) || nothingFits {
		return out, nil
	}
	e, err := l.blockAt(ctx, m.from(r.Offset), r)
	if err != nil {
		return out, err
	}
	from, to, err := e.value.extent(r, limit)
	if err != nil {
		e.invalidate()
		l.report("cannot read from the cache", err)
	} else if r.Committed && to.pos > from.pos {
		out.Aborted, err = l.aborted(ctx, m, r.Offset, to.offset, r.Miss, tail)
	}
	if err != nil || to.pos <= from.pos {
		e.release()
		return out, err
	}
	out.Records = &records{e, from.pos, to.pos - from.pos}
	out.Next = to.offset
	return out, nil
}

// blockAt returns the block of segments[0] at which r starts, and reads ahead.
func (l *Log) blockAt(ctx context.Context, segments []segment, r storage.Read) (*entry[*blockFile], error) {
	blocks, err := l.blocks(ctx, segments[0], r.Offset, r.Miss)
	if err != nil {
		return nil, err
	}
	e, err := l.block(ctx, segments[0], blocks[0], storage.MissSkip)
	if err == nil {
		l.store.metrics.hits.Inc()
	} else {
		l.store.metrics.misses.Inc()
		e, err = l.block(ctx, segments[0], blocks[0], r.Miss)
	}
	if err == nil && r.Miss != storage.MissSkip {
		l.readAhead(ctx, segments, blocks[0].next)
	}
	return e, err
}

// query runs read on the current manifest. It repeats a read that lost a race with the
// deletion of a replaced segment.
func (l *Log) query(ctx context.Context, read func(*manifest) error) error {
	for l.ctx.Err() == nil {
		m := l.current.Load()
		if err := read(m); !IsDamage(err) || m == l.current.Load() {
			return l.clientError(ctx, err)
		}
	}
	return errClosed
}

// aborted returns the aborted transactions that overlap the stable offsets [from, to).
func (l *Log) aborted(ctx context.Context, m *manifest, from, to int64, miss storage.Miss, tail []storage.AbortedTxn) (found []storage.AbortedTxn, err error) {
	for _, s := range m.from(from) {
		if s.firstAborted >= to {
			continue
		}
		x, err := l.index(ctx, s, miss)
		if err != nil {
			return nil, err
		}
		found = appendBegunBefore(found, endingFrom(x.aborted, from), to)
	}
	return appendBegunBefore(found, endingFrom(tail, max(from, m.End)), to), nil
}

// endingFrom returns the transactions whose marker is at or after offset.
func endingFrom(txns []storage.AbortedTxn, offset int64) []storage.AbortedTxn {
	return txns[sort.Search(len(txns), func(i int) bool { return txns[i].LastOffset >= offset }):]
}

func appendBegunBefore(found, txns []storage.AbortedTxn, offset int64) []storage.AbortedTxn {
	for _, txn := range txns {
		if txn.FirstOffset < offset {
			found = append(found, txn)
		}
		if txn.LastStable >= offset {
			break
		}
	}
	return found
}

// scanSegment visits the batches of segments[0] that end after offset from. It reads
// ahead into the other segments.
func (l *Log) scanSegment(ctx context.Context, segments []segment, from int64, visit func(record.Batch) error) error {
	blocks, err := l.blocks(ctx, segments[0], from, storage.MissWait)
	for i := 0; err == nil && i < len(blocks); i++ {
		l.readAhead(ctx, segments, blocks[i].next)
		err = l.scanBlock(ctx, segments[0], blocks[i], from, visit)
	}
	return err
}

// scanBlock visits the batches of a block that end after offset from.
func (l *Log) scanBlock(ctx context.Context, s segment, b block, from int64, visit func(record.Batch) error) error {
	e, err := l.block(ctx, s, b, storage.MissWait)
	if err != nil {
		return err
	}
	whole := records{block: e, size: b.size}
	defer whole.Release()
	return whole.withFile(func(file vfs.File) error {
		return scanBatches(io.NewSectionReader(file, 0, b.size), b.size, func(batch record.Batch) error {
			if err := ctx.Err(); err != nil || batch.NextOffset() <= from {
				return err
			}
			return visit(batch)
		})
	})
}
