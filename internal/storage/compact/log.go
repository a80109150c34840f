package compact

import (
	"context"
	"errors"
	"iter"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// ErrStale means that a segment or the whole log was deleted during a pass. The
// cleaner abandons the pass without counting a failure.
var ErrStale = errors.New("segment was deleted")

// Log is a compacted log as the cleaner sees it. Values must be comparable. The
// cleaner uses a Log from one goroutine at a time, concurrently with appends,
// reads and retention. Any error may be ErrStale.
type Log interface {
	Partition() kafka.TopicPartition

	// State describes the log. It first seals an active segment that is older
	// than the maximum compaction lag.
	State(ctx context.Context, now time.Time) (State, error)

	// Prepare makes all appended batches durable, so that a power failure cannot
	// take a record after the cleaner has removed the one it replaced. It returns
	// producer.State.LastBatches as of before that sync.
	Prepare() (lastBatches map[int64]bool, err error)

	// Batches yields the verified batches of seg that end after offset from,
	// reading through buf. Each is valid until the next.
	Batches(seg Segment, from int64, buf []byte) iter.Seq2[record.Batch, error]

	// Aborted returns the aborted transactions that overlap seg, in marker order.
	Aborted(ctx context.Context, seg Segment) ([]storage.AbortedTxn, error)

	// Replace atomically and durably replaces adjacent segments with one that
	// holds the batches of content, writing through buf.
	Replace(ctx context.Context, old []Segment, buf []byte, content Content) error

	// SaveProgress stores p for later calls of State. A crash may revert it.
	SaveProgress(p Progress) error
}

// Content passes the batches of a new segment to write, which does not retain
// them. It returns the aborted transactions that end in those batches.
type Content func(write func(record.Batch) error) ([]storage.AbortedTxn, error)

// State is a snapshot of a log.
type State struct {
	Config   storage.Config
	Progress Progress
	Start    int64     // log start offset
	Segments []Segment // all sealed segments below the last stable offset
}

// Segment describes the sealed segment with the offsets [Base, Next).
type Segment struct {
	Base, Next int64
	Size       int64

	// Timestamps of the first batch and the newest record, in Unix ms. They are
	// needed only with retention.ms, and for the dirty segments of a log with a compaction lag.
	FirstTimestamp, MaxTimestamp int64
}

// Progress is how far a log has been cleaned. The zero value means not at all.
type Progress struct {
	FirstDirty int64 // keys below this offset are unique
	Goal       int64 // above FirstDirty if the key map filled up before this offset
	Horizon    int64 // earliest delete horizon below FirstDirty, or record.NoHorizon
}
