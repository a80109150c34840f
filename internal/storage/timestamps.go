package storage

import (
	"context"

	"kaasd/internal/codec/record"
)

type searchedKey struct{}

// CountSearched returns a context for one call of Log.OffsetFor or Log.MaxTimestamp, which
// adds the size of each batch that it reads to *bytes.
func CountSearched(ctx context.Context, bytes *int) context.Context {
	return context.WithValue(ctx, searchedKey{}, bytes)
}

// NoteSearched is how a Log reports such a batch.
func NoteSearched(ctx context.Context, b record.Batch) {
	if bytes, ok := ctx.Value(searchedKey{}).(*int); ok {
		*bytes += len(b)
	}
}

// NoTimeOffset is the result of a timestamp lookup that finds no record.
var NoTimeOffset = TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}

// FirstSince returns the first record of b at or after both timestamp ts and offset start.
func FirstSince(b record.Batch, ts, start int64) TimeOffset {
	for r, err := range b.Times() {
		if err != nil {
			return fromHeader(b, start)
		}
		if r.Offset >= start && r.Timestamp >= ts {
			return TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return NoTimeOffset
}

// NewestIn returns the first record of b with the largest timestamp, ignoring offsets
// below start.
func NewestIn(b record.Batch, start int64) TimeOffset {
	best := NoTimeOffset
	for r, err := range b.Times() {
		if err != nil {
			return fromHeader(b, start)
		}
		if r.Offset >= start && r.Timestamp > best.Timestamp {
			best = TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp, Epoch: b.LeaderEpoch()}
		}
	}
	return best
}

// fromHeader stands in for the records of a batch that cannot be decoded.
func fromHeader(b record.Batch, start int64) TimeOffset {
	ts := b.MaxTimestamp()
	if !b.AppendTime() {
		ts = max(ts, b.BaseTimestamp())
	}
	return TimeOffset{Offset: max(b.BaseOffset(), start), Timestamp: ts, Epoch: b.LeaderEpoch()}
}
