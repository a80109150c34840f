package statelog

import (
	"context"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// Replay calls apply for every record in the log and returns the offset after
// the last one. That is below the log end offset if a power failure lost the
// last batches. Keys and values are valid only during the call. Read and apply
// errors include the offset.
func (l *Log) Replay(ctx context.Context, apply func(record.Record) error) (next int64, err error) {
	l.size.Store(0)
	return storage.Replay(ctx, l.log, func(r record.Record) error {
		l.size.Add(l.RecordSize(r.Key, r.Value))
		return apply(r)
	})
}
