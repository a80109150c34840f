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

var notFound = storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}

// OffsetFor implements storage.Log.
func (l *Log) OffsetFor(ctx context.Context, ts int64) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		for _, seg := range list {
			ok, err := l.reaches(ctx, seg, ts)
			if err != nil {
				return notFound, err
			}
			if !ok {
				continue
			}
			if t, err := l.firstSince(ctx, seg, ts); err != nil || t.Offset >= 0 {
				return t, err
			}
		}
		return notFound, nil
	})
}

// MaxTimestamp implements storage.Log.
func (l *Log) MaxTimestamp(ctx context.Context) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		best := notFound
		for _, seg := range slices.Backward(list) { // the newest record is usually near the end
			ok, err := l.reaches(ctx, seg, max(best.Timestamp, 0))
			if err != nil {
				return notFound, err
			}
			if !ok {
				continue
			}
			t, err := l.newestRecord(ctx, seg)
			if err != nil {
				return notFound, err
			}
			if t.Offset >= 0 && t.Timestamp >= best.Timestamp {
				best = t
			}
		}
		return best, nil
	})
}

// search runs a lookup and retries it if a segment is deleted concurrently.
func (l *Log) search(ctx context.Context, lookup func([]*segment) (storage.TimeOffset, error)) (storage.TimeOffset, error) {
	if err := l.ready(); err != nil {
		return notFound, err
	}
	for {
		t, err := lookup(l.segments())
		switch {
		case err == nil:
			return t, nil
		case ctx.Err() != nil:
			return notFound, ctx.Err()
		case !errors.Is(err, errSegmentDeleted):
			return notFound, l.readError(err)
		}
		if f := l.failed.Load(); f != nil {
			return notFound, f.err
		}
	}
}

// firstSince returns the first record in seg with a timestamp of at least ts.
func (l *Log) firstSince(ctx context.Context, seg *segment, ts int64) (storage.TimeOffset, error) {
	found := notFound
	err := l.scanBatches(ctx, seg, ts, func(b record.Batch) bool {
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
		return notFound, err
	}
	best, err := l.firstSince(ctx, seg, newest)
	if err != nil || best.Offset >= 0 {
		return best, err
	}
	// That record is deleted or not yet committed, so compare all the others.
	err = l.scanBatches(ctx, seg, 0, func(b record.Batch) bool {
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
	pos, err = l.queryIndex(seg, seek)
	return max(pos, scan.end), 0, err
}

// scanBatches calls more, until it returns false, for each visible batch of seg that may
// have an undeleted record with a timestamp of at least ts.
func (l *Log) scanBatches(ctx context.Context, seg *segment, ts int64, more func(record.Batch) bool) error {
	pos, legacyEnd, err := l.seekTimestamp(ctx, seg, ts)
	if err != nil {
		return err
	}
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	w := newScanner(file, seg.visible.Load())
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

// firstIn returns the first record of b at or after both timestamp ts and offset start.
func firstIn(b record.Batch, ts, start int64) storage.TimeOffset {
	for r, err := range b.Times() {
		if err != nil {
			return fromHeader(b, start)
		}
		if r.Offset >= start && r.Timestamp >= ts {
			return storage.TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return notFound
}

// newestIn returns the first record of b with the largest timestamp, ignoring offsets
// below start.
func newestIn(b record.Batch, start int64) storage.TimeOffset {
	best := notFound
	for r, err := range b.Times() {
		if err != nil {
			return fromHeader(b, start)
		}
		if r.Offset >= start && r.Timestamp > best.Timestamp {
			best = storage.TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return best
}

// fromHeader stands in for the records of a batch that cannot be decoded.
func fromHeader(b record.Batch, start int64) storage.TimeOffset {
	ts := b.MaxTimestamp()
	if !b.AppendTime() {
		ts = max(ts, b.BaseTimestamp())
	}
	return storage.TimeOffset{Offset: max(b.BaseOffset(), start), Timestamp: ts, Epoch: b.LeaderEpoch()}
}
