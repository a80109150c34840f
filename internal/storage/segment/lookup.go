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

// OffsetFor implements storage.Log.
func (l *Log) OffsetFor(ctx context.Context, ts int64) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		for _, seg := range list {
			ok, err := l.reaches(ctx, seg, ts)
			if err != nil {
				return storage.NoTimeOffset, err
			}
			if !ok {
				continue
			}
			if t, err := l.firstSince(ctx, seg, ts); err != nil || t.Offset >= 0 {
				return t, err
			}
		}
		return storage.NoTimeOffset, nil
	})
}

// MaxTimestamp implements storage.Log.
func (l *Log) MaxTimestamp(ctx context.Context) (storage.TimeOffset, error) {
	defer fatal.OnPanic()
	return l.search(ctx, func(list []*segment) (storage.TimeOffset, error) {
		best := storage.NoTimeOffset
		for _, seg := range slices.Backward(list) { // the newest record is usually near the end
			ok, err := l.reaches(ctx, seg, max(best.Timestamp, 0))
			if err != nil {
				return storage.NoTimeOffset, err
			}
			if !ok {
				continue
			}
			t, err := l.newestRecord(ctx, seg)
			if err != nil {
				return storage.NoTimeOffset, err
			}
			if t.Offset >= 0 && t.Timestamp >= best.Timestamp {
				best = t
			}
		}
		return best, nil
	})
}

// Rewrites implements storage.Log.
func (l *Log) Rewrites() uint64 { return l.rewrites.Load() }

// search runs a lookup and retries it if a segment is deleted concurrently.
func (l *Log) search(ctx context.Context, lookup func([]*segment) (storage.TimeOffset, error)) (storage.TimeOffset, error) {
	if err := l.ready(); err != nil {
		return storage.NoTimeOffset, err
	}
	for {
		t, err := lookup(l.segments())
		switch {
		case err == nil:
			return t, nil
		case ctx.Err() != nil:
			return storage.NoTimeOffset, ctx.Err()
		case !errors.Is(err, errSegmentDeleted):
			return storage.NoTimeOffset, l.readError(err)
		}
		if f := l.failed.Load(); f != nil {
			return storage.NoTimeOffset, f.err
		}
	}
}

// firstSince returns the first record in seg with a timestamp of at least ts.
func (l *Log) firstSince(ctx context.Context, seg *segment, ts int64) (storage.TimeOffset, error) {
	found := storage.NoTimeOffset
	err := l.scanBatches(ctx, seg, ts, func(b record.Batch) bool {
		if t := storage.FirstSince(b, ts, l.start.Load()); t.Timestamp >= ts {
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
		return storage.NoTimeOffset, err
	}
	best, err := l.firstSince(ctx, seg, newest)
	if err != nil || best.Offset >= 0 {
		return best, err
	}
	// That record is deleted or not yet committed, so compare all the others.
	err = l.scanBatches(ctx, seg, 0, func(b record.Batch) bool {
		if b.MaxTimestamp() > best.Timestamp || b.LeaderEpoch() < l.store.validatedEpoch {
			if t := storage.NewestIn(b, l.start.Load()); t.Timestamp > best.Timestamp {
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
			storage.NoteSearched(ctx, scratch)
			if !more(scratch) {
				return nil
			}
		}
		pos += size
	}
}
