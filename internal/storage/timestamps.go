package storage

import (
	"context"

	"kaasd/internal/codec/record"
)

type searchedKey struct{}

// Searched describes the batches that a lookup has read.
type Searched struct {
	Bytes      int
	LastSize   int   // of the batch that was read last
	LastOffset int64 // base offset of that batch
}

// CountSearched returns a context for one call of Log.OffsetFor or Log.MaxTimestamp, which
// adds each batch that it reads to s.
func CountSearched(ctx context.Context, s *Searched) context.Context {
	return context.WithValue(ctx, searchedKey{}, s)
}

// SearchedIn returns the argument of CountSearched, or nil.
func SearchedIn(ctx context.Context) *Searched {
	s, _ := ctx.Value(searchedKey{}).(*Searched)
	return s
}

// NoteSearched is how a Log reports such a batch.
func NoteSearched(ctx context.Context, b record.Batch) {
	if s := SearchedIn(ctx); s != nil {
		*s = Searched{Bytes: s.Bytes + len(b), LastSize: len(b), LastOffset: b.BaseOffset()}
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
