package storage

import (
	"bytes"
	"context"
	"fmt"

	"kaasd/internal/codec/record"
)

// replayBytes is the size of each read.
const replayBytes = 1 << 20

// Replay tells every record of a log that is the record of something, from its
// start to where it ends now, and gives the offset behind the last. That is
// below the log's end when a power cut has taken the last batches and left
// their offsets used. Keys and values are valid during the call. An error, also
// of each, names the offset.
func Replay(ctx context.Context, log Log, each func(record.Record) error) (next int64, err error) {
	end := log.Offsets().End
	if err := log.Wait(ctx, end); err != nil {
		return 0, err
	}
	at := log.Offsets().Start
	var chunk bytes.Buffer
	for at < end {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if err := readChunk(ctx, log, at, &chunk); err != nil {
			return 0, fmt.Errorf("offset %d: %w", at, err)
		}
		if chunk.Len() == 0 {
			break
		}
		if at, err = replayChunk(at, chunk.Bytes(), each); err != nil {
			return 0, err
		}
	}
	return at, nil
}

// readChunk replaces chunk with whole batches starting at the given offset. It leaves
// chunk empty only at the end of the log.
func readChunk(ctx context.Context, log Log, at int64, chunk *bytes.Buffer) error {
	chunk.Reset()
	slice, err := log.Read(ctx, Read{Offset: at, MaxBytes: replayBytes, AtLeast1: true})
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
func replayChunk(at int64, chunk []byte, each func(record.Record) error) (int64, error) {
	for len(chunk) > 0 {
		batch, rest, err := record.Next(chunk)
		if err == nil {
			err = batch.Check()
		}
		if err != nil {
			return 0, fmt.Errorf("offset %d: %w", at, err)
		}
		for r, err := range batch.Records() {
			if err == nil && r.Offset >= at {
				err = each(r)
			}
			if err != nil {
				return 0, fmt.Errorf("offset %d: %w", r.Offset, err)
			}
		}
		if batch.NextOffset() <= at {
			return 0, fmt.Errorf("offset %d: read returned a batch that ends at offset %d", at, batch.NextOffset())
		}
		at, chunk = batch.NextOffset(), rest
	}
	return at, nil
}
