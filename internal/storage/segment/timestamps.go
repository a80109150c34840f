package segment

import (
	"context"
	"errors"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// Earlier releases stored compressed batches without validating MaxTimestamp,
// which some producers leave at -1 or set too low. Such a "legacy" batch has a
// leader epoch below Store.validatedEpoch. Index files and the checkpoint are
// derived from batch headers, so they share the error.
//
// The files are never rewritten. Instead, a segment's legacy batches are
// decompressed once per process, when retention is about to delete the segment
// or a lookup depends on it.

const (
	// maxClockSkew is how far lookups assume that a legacy record's timestamp
	// can be ahead of its write. It is Kafka's default for
	// message.timestamp.after.max.ms.
	maxClockSkew = time.Hour

	// legacyIndexInterval is coarse because these indexes are not evicted.
	legacyIndexInterval = 256 << 10
)

// legacyScan is the result of scanning the legacy batches of a segment, which
// always precede its other batches. It is zero if no header is too low.
type legacyScan struct {
	index *index // built from the records' timestamps
	end   int64  // position after the last legacy batch
}

// maxTimestamp returns the corrected largest timestamp, or -1 if nothing needed
// correcting.
func (s legacyScan) maxTimestamp() int64 {
	if s.index == nil {
		return -1
	}
	return s.index.max.ts
}

// newest returns the largest record timestamp in seg, or -1 if there is none.
func (l *Log) newest(ctx context.Context, seg *segment) (int64, error) {
	ts, err := l.headerMaxTimestamp(seg)
	if err != nil {
		return 0, err
	}
	scan, err := l.legacy(ctx, seg)
	return max(ts, scan.maxTimestamp()), err
}

// headerMaxTimestamp returns the largest MaxTimestamp in seg's batch headers.
func (l *Log) headerMaxTimestamp(seg *segment) (int64, error) {
	if ts := seg.maxTS.Load(); ts != unknownTimestamp {
		return ts, nil
	}
	if seg.size.Load() == 0 {
		return -1, nil
	}
	return l.queryIndex(seg, func(x *index) int64 { return x.max.ts })
}

// reaches reports whether seg has a record with a timestamp of at least ts. It
// does not scan a legacy segment that was last written well before ts;
// otherwise the first lookup of a recent time would decompress the whole log.
func (l *Log) reaches(ctx context.Context, seg *segment, ts int64) (bool, error) {
	newest, err := l.headerMaxTimestamp(seg)
	if err != nil || newest >= ts || l.store.validatedEpoch == 0 {
		return newest >= ts, err
	}
	if seg.legacy.Load() == nil && ts <= time.Now().Add(maxClockSkew).UnixMilli() {
		if written, err := seg.modTime(); err == nil && written.Add(maxClockSkew).UnixMilli() < ts {
			return false, nil
		}
	}
	scan, err := l.legacy(ctx, seg)
	return scan.maxTimestamp() >= ts, err
}

// legacy returns the cached scan of seg, running it first if necessary.
func (l *Log) legacy(ctx context.Context, seg *segment) (legacyScan, error) {
	if l.store.validatedEpoch == 0 {
		return legacyScan{}, nil
	}
	if scan := seg.legacy.Load(); scan != nil {
		return *scan, nil
	}
	scan, err := scanLegacy(ctx, seg, l.store.validatedEpoch)
	if err == nil {
		seg.legacy.Store(&scan)
	}
	return scan, err
}

func scanLegacy(ctx context.Context, seg *segment, validatedEpoch int32) (legacyScan, error) {
	file, err := seg.acquire()
	if err != nil {
		return legacyScan{}, err
	}
	defer seg.release()
	w := newScanner(file, seg.size.Load())
	defer w.close()
	scan, tooLow := legacyScan{index: newIndex(seg.base)}, false
	var scratch record.Batch
	for {
		if err := ctx.Err(); err != nil {
			return legacyScan{}, err
		}
		b, err := w.header(scan.end)
		if errors.Is(err, errUnreadable) {
			return legacyScan{}, err
		}
		// Corruption ends the scan like EOF, so that the segment can still expire.
		if err != nil || b.LeaderEpoch() >= validatedEpoch {
			break
		}
		ts := b.MaxTimestamp()
		if b.Codec() != record.None && !b.AppendTime() {
			if scratch, err = readBatch(file, b, scan.end, scratch); err != nil {
				return legacyScan{}, err
			}
			ts = max(ts, storage.NewestIn(scratch, 0).Timestamp)
		}
		tooLow = tooLow || ts > b.MaxTimestamp()
		scan.index.addWithTimestamp(b, ts, scan.end, legacyIndexInterval)
		scan.end += b.Size()
	}
	if !tooLow {
		return legacyScan{}, nil
	}
	return scan, nil
}
