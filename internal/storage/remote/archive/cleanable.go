package archive

import (
	"context"
	"errors"
	"iter"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
)

// cleanable adapts a Log to the cleaner. It ignores the batches that are not archived, so
// each manifest is a correctly compacted log on its own.
type cleanable struct{ log *Log }

var _ compact.Log = cleanable{}

// ConfigureCleaner enables or reconfigures compaction.
func (s *Store) ConfigureCleaner(o compact.Options) { s.cleaner.Configure(o) }

func (s *Store) cleanableLogs() (list []compact.Log) {
	for _, l := range s.openLogs() {
		if l.config.Load().Compact {
			list = append(list, cleanable{l})
		}
	}
	return list
}

func (c cleanable) Partition() kafka.TopicPartition { return c.log.o.Partition.TopicPartition }

// staleOr returns compact.ErrStale if the log is closed or no longer compacted, and
// otherwise err.
func (c cleanable) staleOr(err error) error {
	if c.log.ctx.Err() != nil || !c.log.config.Load().Compact {
		return compact.ErrStale
	}
	return err
}

func (c cleanable) State(context.Context, time.Time) (compact.State, error) {
	c.log.cleaning.Store(false) // the previous pass may have failed
	m := c.log.current.Load()
	state := compact.State{Config: *c.log.config.Load(), Progress: m.progress, Start: m.Start}
	state.Config.SegmentBytes = c.log.rewriteBytes(&state.Config)
	for _, s := range m.segments {
		if s.next > m.firstUnstable {
			break
		}
		first := s.firstTimestamp
		if first < 0 {
			first = s.firstWrite
		}
		state.Segments = append(state.Segments, compact.Segment{
			Base: s.base, Next: s.next, Size: s.size,
			FirstTimestamp: first, MaxTimestamp: s.orLastWrite(s.maxTimestamp),
		})
	}
	return state, c.staleOr(nil)
}

func (c cleanable) Prepare() (map[int64]bool, error) {
	c.log.cleaning.Store(true)
	producers, err := RestoreProducers(c.log.State().Producers)
	return producers.LastBatches(), c.staleOr(err)
}

// find returns the segments of m from s on, unless s has been deleted or merged.
func (c cleanable) find(m *manifest, s compact.Segment) ([]segment, error) {
	rest := m.from(s.Base)
	if len(rest) == 0 || rest[0].base != s.Base || rest[0].next != s.Next {
		return nil, compact.ErrStale
	}
	return rest, c.staleOr(nil)
}

func (c cleanable) Batches(s compact.Segment, from int64, _ []byte) iter.Seq2[record.Batch, error] {
	return iterate(func(visit func(record.Batch) error) error {
		segments, err := c.find(c.log.current.Load(), s)
		if err == nil {
			err = c.log.scanSegment(c.log.forCompaction(c.log.ctx), segments, from, visit)
		}
		if errors.Is(err, errStop) {
			return nil
		}
		return c.staleOr(err)
	})
}

func (c cleanable) Aborted(ctx context.Context, s compact.Segment) ([]storage.AbortedTxn, error) {
	m := c.log.current.Load()
	if _, err := c.find(m, s); err != nil {
		return nil, err
	}
	txns, err := c.log.aborted(c.log.forCompaction(ctx), m, s.Base, s.Next, storage.MissWait, nil)
	return txns, c.staleOr(err)
}

func (c cleanable) Replace(ctx context.Context, group []compact.Segment, _ []byte, content compact.Content) error {
	m := c.log.current.Load()
	old := make([]segment, len(group))
	for i, s := range group {
		segments, err := c.find(m, s)
		if err != nil {
			return err
		}
		old[i] = segments[0]
	}
	return c.staleOr(c.log.replace(ctx, old, byCompaction, content))
}

func (c cleanable) SaveProgress(p compact.Progress) error {
	defer c.log.cleaning.Store(false)
	return c.staleOr(c.log.update(c.log.ctx, nil, func(m *manifest) error {
		m.progress = p
		return nil
	}))
}
