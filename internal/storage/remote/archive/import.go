package archive

import (
	"context"
	"time"
)

// importBytesPerSegment is how much an Import uploads before its next manifest, for each segment
// in the previous one. A manifest takes about 70 bytes per segment, so all of them together stay
// in proportion to the data. An interrupted import repeats what followed the last one.
const importBytesPerSegment = 1 << 10

// Origin describes the single node's log that a Checkpoint is imported from.
type Origin struct {
	Start   int64     // log start offset
	Written time.Time // of the last batch

	// The header of a batch with a lower leader epoch may understate its timestamps.
	ValidatedEpoch int32
}

// Import appends a single node's log, which may start at any offset and have gaps from compaction.
// It must not be used after an error. The segments that it has not published are then orphans.
type Import struct{ pending *extension }

// Import begins an import after the batches that the log has.
func (l *Log) Import() *Import { return &Import{l.newExtension()} }

// Add is like Log.Checkpoint, but the batches may become part of the log only at a later call.
func (im *Import) Add(ctx context.Context, c Checkpoint, o Origin) error {
	x := im.pending
	if c.End <= x.draft.End {
		return nil
	}
	x.draft.Start = o.Start
	x.draft.End = max(x.draft.End, o.Start)
	x.draft.validatedEpoch = int64(o.ValidatedEpoch)
	writers, err := x.add(ctx, c, o.Written, true)
	if err != nil {
		return err
	}
	if _, err := x.log.upload(ctx, writers); err != nil {
		return err
	}
	published := x.log.current.Load()
	if x.draft.Size-published.Size < int64(len(published.segments))*importBytesPerSegment {
		return nil
	}
	return im.Flush(ctx)
}

// Flush makes all added batches part of the log.
func (im *Import) Flush(ctx context.Context) error {
	x := im.pending
	if x.draft.End == x.from {
		return nil
	}
	if err := x.publish(ctx, nil); err != nil {
		return err
	}
	im.pending = x.log.newExtension()
	return nil
}
