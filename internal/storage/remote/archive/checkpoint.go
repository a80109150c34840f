package archive

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
)

const (
	checkpointBytes = 64 << 20
	maxSegmentBytes = 2 * checkpointBytes

	// maxScans bounds the checkpoints that hold a batch in memory. Many more may upload.
	maxScans = 48

	// Topic configs cannot make checkpoints more frequent than this.
	minCheckpointBytes = 1 << 20
	minCheckpointAge   = time.Second
)

// Checkpoint is a range of committed batches to archive.
type Checkpoint struct {
	Data io.ReaderAt // consecutive batches, which may begin below State.End
	Size int64
	End  int64 // offset after the last batch

	Producers []byte               // producer.State.Snapshot as of End
	Aborted   []storage.AbortedTxn // in marker order; at least those with a marker in Data
}

// CheckpointLimits returns the size and age at which batches are due for a checkpoint.
// Retention and compaction see only archived batches, so their configs lower the limits.
func CheckpointLimits(c storage.Config, interval time.Duration) (bytes int64, age time.Duration) {
	bytes, age = segmentBytes(c.SegmentBytes), interval
	if c.RetentionBytes >= 0 {
		bytes = min(bytes, c.RetentionBytes)
	}
	if c.RetentionAge >= 0 {
		age = min(age, c.RetentionAge)
	}
	age = min(age, segmentAge(&c))
	return min(max(bytes, minCheckpointBytes), checkpointBytes), min(max(age, minCheckpointAge), interval)
}

// segmentBytes returns the size limit of a segment with several batches.
func segmentBytes(configured int64) int64 {
	if configured > 0 {
		return min(configured, maxSegmentBytes)
	}
	return maxSegmentBytes
}

// segmentAge returns the longest time that the writes to one segment may span.
func segmentAge(c *storage.Config) time.Duration {
	age := time.Duration(math.MaxInt64)
	if c.SegmentAge > 0 {
		age = c.SegmentAge
	}
	if c.Compact && c.Compaction.MaxLag > 0 {
		age = min(age, c.Compaction.MaxLag)
	}
	return age
}

// Checkpoint verifies and archives the batches of c that follow State.End. It makes one
// attempt and can be repeated. It does not read c.Data after it returns.
func (l *Log) Checkpoint(ctx context.Context, c Checkpoint) error {
	x := l.newExtension()
	if c.End <= x.from {
		return nil
	}
	writers, err := x.add(ctx, c, time.Now(), false)
	if err != nil {
		return err
	}
	return x.publish(ctx, writers)
}

// Republish writes the current state as a manifest of this epoch, which then sorts after
// those of all earlier ones.
func (l *Log) Republish(ctx context.Context) error {
	return l.update(ctx, nil, func(*manifest) error { return nil })
}

// extension holds the segments that the next manifest appends to a log.
type extension struct {
	log   *Log
	from  int64    // the log's end before them
	draft manifest // the state after them, but without them in its segments
	added []segment
}

func (l *Log) newExtension() *extension {
	current := l.current.Load()
	return &extension{log: l, from: current.End, draft: *current}
}

// add appends the batches of c, and returns their segments for the upload.
func (x *extension) add(ctx context.Context, c Checkpoint, written time.Time, allowGaps bool) ([]*segmentWriter, error) {
	producers, err := RestoreProducers(c.Producers)
	if err != nil {
		return nil, err
	}
	from := x.draft.End
	writers, err := x.log.split(ctx, &x.draft, c, allowGaps)
	if err != nil {
		return nil, fmt.Errorf("read the batches from offset %d: %w", from, err)
	}
	for _, w := range writers {
		w.setAborted(c.Aborted)
		w.firstWrite, w.lastWrite = written.UnixMilli(), written.UnixMilli()
		x.added = append(x.added, w.segment)
		x.draft.Size += w.size
	}
	x.draft.End = c.End
	x.draft.Producers = c.Producers
	x.draft.firstUnstable = producers.Advance(c.End)
	return writers, nil
}

// publish uploads the segments that are not yet in the bucket, and then the manifest.
func (x *extension) publish(ctx context.Context, uploads []*segmentWriter) error {
	l, draft := x.log, &x.draft
	err := l.update(ctx, uploads, func(m *manifest) error {
		if m.End != x.from {
			return fmt.Errorf("another checkpoint has moved the end from offset %d to %d", x.from, m.End)
		}
		m.Start = max(m.Start, draft.Start)
		m.End = draft.End
		m.validatedEpoch = draft.validatedEpoch
		m.Producers = draft.Producers
		m.firstUnstable = draft.firstUnstable
		m.Epochs = draft.Epochs.TruncateStart(m.Start)
		m.segments = slices.Concat(m.segments, x.added)
		return nil
	})
	if err == nil {
		l.store.metrics.segments.WithLabelValues("checkpoint").Add(float64(len(x.added)))
		l.store.retentionDue.add(l)
	}
	return err
}

// split divides the batches after draft.End into segments. It advances draft.End and
// draft.Epochs.
func (l *Log) split(ctx context.Context, draft *manifest, c Checkpoint, allowGaps bool) (writers []*segmentWriter, err error) {
	if !l.o.Partition.IsInternal() { // the handover of a coordinator must not queue
		if err := l.store.scanSlots.Acquire(ctx, 1); err != nil {
			return nil, err
		}
		defer l.store.scanSlots.Release(1)
	}
	var w *segmentWriter
	pos := int64(0)
	limit := segmentBytes(l.config.Load().SegmentLimit(draft.Size + c.Size))
	err = scanBatches(io.NewSectionReader(c.Data, 0, c.Size), c.Size, func(b record.Batch) error {
		pos += b.Size()
		if w == nil && b.NextOffset() <= draft.End {
			return nil
		}
		if b.BaseOffset() != draft.End && !allowGaps {
			return fmt.Errorf("%w: a batch at offset %d follows offset %d", ErrCorrupt, b.BaseOffset(), draft.End)
		}
		if w == nil || w.size+b.Size() > limit {
			w = l.newSegment(min(draft.End, b.BaseOffset()), c.Data, pos-b.Size())
			writers = append(writers, w)
		}
		draft.End = b.NextOffset()
		draft.Epochs = draft.Epochs.With(b.LeaderEpoch(), b.BaseOffset())
		return w.add(b, draft.maxTimestampOf(b))
	})
	return writers, err
}

// RestoreProducers decodes State.Producers into a state that no budget limits.
func RestoreProducers(snapshot []byte) (*producer.State, error) {
	state := producer.NewState(producer.NewLimiter(math.MaxInt64), new(sync.Mutex))
	if len(snapshot) == 0 {
		return state, nil
	}
	return state, state.Restore(snapshot, 0)
}
