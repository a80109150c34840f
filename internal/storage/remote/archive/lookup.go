package archive

import (
	"context"
	"errors"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// OffsetFor is storage.Log.OffsetFor for the archived batches.
func (l *Log) OffsetFor(ctx context.Context, ts int64) (storage.TimeOffset, error) {
	found := storage.NoTimeOffset
	err := l.query(ctx, func(m *manifest) (err error) {
		found, err = l.firstSince(ctx, m, ts)
		return err
	})
	return found, err
}

// MaxTimestamp is storage.Log.MaxTimestamp for the archived batches.
func (l *Log) MaxTimestamp(ctx context.Context) (storage.TimeOffset, error) {
	best := storage.NoTimeOffset
	err := l.query(ctx, func(m *manifest) (err error) {
		best, err = l.firstSince(ctx, m, m.newest())
		if err != nil || best.Offset >= 0 {
			return err
		}
		// That record is deleted, so compare all the others.
		return l.search(ctx, m, func(ts int64) bool { return ts > best.Timestamp }, func(b record.Batch) error {
			if t := storage.NewestIn(b, m.Start); t.Timestamp > best.Timestamp {
				best = t
			}
			return nil
		})
	})
	return best, err
}

// Reaches reports whether an archived record may have a timestamp of at least ts. It does no I/O.
func (l *Log) Reaches(ts int64) bool { return l.current.Load().newest() >= ts }

// Rewrites is storage.Log.Rewrites.
func (l *Log) Rewrites() uint64 { return l.current.Load().rewrites }

// newest returns the largest timestamp, including those of deleted records, and at least 0.
func (m *manifest) newest() (ts int64) {
	for _, s := range m.segments {
		ts = max(ts, s.maxTimestamp)
	}
	return ts
}

func (l *Log) firstSince(ctx context.Context, m *manifest, since int64) (storage.TimeOffset, error) {
	var found storage.TimeOffset
	err := l.search(ctx, m, func(ts int64) bool { return ts >= since }, func(b record.Batch) error {
		found = storage.FirstSince(b, since, m.Start)
		if found.Offset >= 0 && found.Timestamp >= since {
			return errStop
		}
		return nil
	})
	if errors.Is(err, errStop) {
		return found, nil
	}
	return storage.NoTimeOffset, err
}

// search visits the undeleted batches whose largest timestamp is recent. It loads no
// index or block without such a batch.
func (l *Log) search(ctx context.Context, m *manifest, recent func(ts int64) bool, visit func(record.Batch) error) error {
	visitRecent := func(b record.Batch) error {
		if recent(m.maxTimestampOf(b)) {
			storage.NoteSearched(ctx, b)
			return visit(b)
		}
		return nil
	}
	for _, s := range m.segments {
		if !recent(s.maxTimestamp) {
			continue
		}
		blocks, err := l.blocks(ctx, s, m.Start, storage.MissWait)
		for _, b := range blocks {
			if err == nil && recent(b.maxTimestamp) {
				err = l.scanBlock(ctx, s, b, m.Start, visitRecent)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
