package statelog

import (
	"bytes"
	"context"
	"fmt"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// replayBytes is the size of each read.
const replayBytes = 1 << 20

// Replay calls apply for every record in the log and returns the offset after
// the last one. That is below the log end offset if a power failure lost the
// last batches. Keys and values are valid only during the call. Read and apply
// errors include the offset.
func (l *Log) Replay(ctx context.Context, apply func(record.Record) error) (next int64, err error) {
	// Offsets reports no error, so a log that cannot be loaded would look empty.
	if _, err := l.log.Epochs(); err != nil {
		return 0, err
	}
	l.size.Store(0)
	end := l.log.Offsets().End
	if err := l.log.Wait(ctx, end); err != nil {
		return 0, err
	}
	offset := l.log.Offsets().Start
	var chunk bytes.Buffer
	for offset < end {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if err := l.readChunk(ctx, offset, &chunk); err != nil {
			return 0, fmt.Errorf("offset %d: %w", offset, err)
		}
		if chunk.Len() == 0 {
			break
		}
		if offset, err = l.replayChunk(offset, chunk.Bytes(), apply); err != nil {
			return 0, err
		}
	}
	return offset, nil
}

// readChunk replaces chunk with whole batches starting at the given offset. It leaves
// chunk empty only at the end of the log.
func (l *Log) readChunk(ctx context.Context, offset int64, chunk *bytes.Buffer) error {
	chunk.Reset()
	slice, err := l.log.Read(ctx, storage.Read{Offset: offset, MaxBytes: replayBytes, AtLeast1: true})
	if err != nil {
		return err
	}
	if slice.Records == nil {
		return nil
	}
	defer slice.Records.Release()
	chunk.Grow(slice.Records.Size())
	_, err = slice.Records.WriteTo(chunk)
	return err
}

// replayChunk applies the records in chunk and returns the next offset.
func (l *Log) replayChunk(offset int64, chunk []byte, apply func(record.Record) error) (int64, error) {
	for len(chunk) > 0 {
		batch, rest, err := record.Next(chunk)
		if err == nil {
			err = batch.Check()
		}
		if err != nil {
			return 0, fmt.Errorf("offset %d: %w", offset, err)
		}
		for r, err := range batch.Records() {
			if err == nil && r.Offset >= offset {
				l.size.Add(l.RecordSize(r.Key, r.Value))
				err = apply(r)
			}
			if err != nil {
				return 0, fmt.Errorf("offset %d: %w", r.Offset, err)
			}
		}
		if batch.NextOffset() <= offset {
			return 0, fmt.Errorf("offset %d: read returned a batch that ends at offset %d", offset, batch.NextOffset())
		}
		offset, chunk = batch.NextOffset(), rest
	}
	return offset, nil
}
