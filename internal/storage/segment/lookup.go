package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/fatal"
	"kaasd/internal/storage"
)

// none is the answer when no record is found.
var none = storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}

// OffsetFor finds the first record at or after ts, in offset order.
func (l *Log) OffsetFor(ctx context.Context, ts int64) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		for _, seg := range list {
			ok, err := l.reaches(ctx, seg, ts)
			if err != nil {
				return none, err
			}
			if !ok {
				continue
			}
			if t, err := l.firstSince(ctx, seg, ts); err != nil || t.Offset >= 0 {
				return t, err
			}
		}
		return none, nil
	})
}

// MaxTimestamp finds the first record with the largest timestamp.
func (l *Log) MaxTimestamp(ctx context.Context) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		best := none
		for _, seg := range slices.Backward(list) { // the newest record is usually near the end
			ok, err := l.reaches(ctx, seg, max(best.Timestamp, 0))
			if err != nil {
				return none, err
			}
			if !ok {
				continue
			}
			t, err := l.newestRecord(ctx, seg)
			if err != nil {
				return none, err
			}
			if t.Offset >= 0 && t.Timestamp >= best.Timestamp {
				best = t
			}
		}
		return best, nil
	})
}

// search asks again when retention took a segment meanwhile.
func (l *Log) search(ctx context.Context, ask func([]*segment) (storage.TimeOffset, error)) (storage.TimeOffset, error) {
	if err := l.ready(); err != nil {
		return none, err
	}
	for {
		t, err := ask(l.segments())
		switch {
		case err == nil:
			return t, nil
		case ctx.Err() != nil:
			return none, ctx.Err()
		case !errors.Is(err, errDead):
			return none, l.readError(err)
		}
		if f := l.failed.Load(); f != nil {
			return none, f.err
		}
	}
}

// firstSince returns the first record in seg with a timestamp of at least ts.
func (l *Log) firstSince(ctx context.Context, seg *segment, ts int64) (storage.TimeOffset, error) {
	found := none
	err := l.batches(ctx, seg, ts, func(b record.Batch) bool {
		if t := firstIn(b, ts, l.start.Load()); t.Timestamp >= ts {
			found = t
		}
		return found.Offset < 0
	})
	return found, err
}

// newestRecord returns the first visible record with the largest timestamp in seg.
func (l *Log) newestRecord(ctx context.Context, seg *segment) (storage.TimeOffset, error) {
	newest, err := l.newest(ctx, seg)
	if err != nil {
		return none, err
	}
	best, err := l.firstSince(ctx, seg, newest)
	if err != nil || best.Offset >= 0 {
		return best, err
	}
	// That record is deleted or not yet committed, so compare all the others.
	err = l.batches(ctx, seg, 0, func(b record.Batch) bool {
		if b.MaxTimestamp() > best.Timestamp || b.LeaderEpoch() < l.store.validatedEpoch {
			if t := newestIn(b, l.start.Load()); t.Timestamp > best.Timestamp {
				best = t
			}
		}
		return true
	})
	return best, err
}

// seekTimestamp returns a position in seg before which all records are older
// than ts. Headers before legacyEnd may understate their timestamps.
func (l *Log) seekTimestamp(ctx context.Context, seg *segment, ts int64) (pos, legacyEnd int64, err error) {
	if ts < 0 {
		return 0, 0, nil
	}
	scan, err := l.legacy(ctx, seg)
	if err != nil {
		return 0, 0, err
	}
	seek := func(x *index) int64 { return x.position(x.olderThan(ts)) }
	if scan.maxTimestamp() >= ts {
		return seek(scan.index), scan.end, nil
	}
	pos, err = l.ask(seg, seek)
	return max(pos, scan.end), 0, err
}

// batches gives the visible batches of seg from pos on whose newest record is
// at or after ts and that reach beyond the log's start, until more is false.
func (l *Log) batches(ctx context.Context, seg *segment, ts int64, more func(record.Batch) bool) error {
	pos, legacyEnd, err := l.seekTimestamp(ctx, seg, ts)
	if err != nil {
		return err
	}
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	w := newWalker(file, seg.visible.Load())
	defer w.close()
	var scratch []byte
	for {
		b, err := w.header(pos)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s at %d: %w", seg.path+logSuffix, pos, err)
		}
		size := b.Size()
		if (b.MaxTimestamp() >= ts || pos < legacyEnd) && b.NextOffset() > l.start.Load() {
			if err := ctx.Err(); err != nil {
				return err
			}
			if scratch, err = readBatch(file, b, pos, scratch); err != nil {
				return err
			}
			if !more(scratch) {
				return nil
			}
		}
		pos += size
	}
}

// firstIn finds the first record of b at or after ts and start. Records that
// can not be opened count as one, with the batch's newest time.
func firstIn(b record.Batch, ts, start int64) storage.TimeOffset {
	for r, err := range b.Times() {
		if err != nil {
			return unopened(b, start)
		}
		if r.Offset >= start && r.Timestamp >= ts {
			return storage.TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return none
}

// newestIn finds the first of the newest records of b from start on.
func newestIn(b record.Batch, start int64) storage.TimeOffset {
	best := none
	for r, err := range b.Times() {
		if err != nil {
			return unopened(b, start)
		}
		if r.Offset >= start && r.Timestamp > best.Timestamp {
			best = storage.TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return best
}

// unopened stands in for the records of a batch that cannot be decoded.
func unopened(b record.Batch, start int64) storage.TimeOffset {
	ts := b.MaxTimestamp()
	if !b.AppendTime() {
		ts = max(ts, b.BaseTimestamp())
	}
	return storage.TimeOffset{Offset: max(b.BaseOffset(), start), Timestamp: ts, Epoch: b.LeaderEpoch()}
}
