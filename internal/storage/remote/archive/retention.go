package archive

import (
	"context"
	"time"

	"kaasd/internal/kafka"
)

// DeleteRecords advances the log start offset to offset, which must be archived, and
// returns the new value.
func (l *Log) DeleteRecords(ctx context.Context, offset int64) (int64, error) {
	if err := l.advanceStart(ctx, offset); err != nil {
		return -1, l.clientError(ctx, err)
	}
	return l.State().Start, nil
}

func (l *Log) advanceStart(ctx context.Context, offset int64) error {
	return l.update(ctx, nil, func(m *manifest) error {
		switch {
		case offset > m.End:
			return kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is above the end offset %d", offset, m.End)
		case offset <= m.Start:
			return errUnchanged
		}
		m.startAt(offset)
		return nil
	})
}

func (m *manifest) startAt(offset int64) {
	m.Start = offset
	m.segments = m.from(offset)
	m.Epochs = m.Epochs.TruncateStart(offset)
}

// Shrink is storage.Log.Shrink for a log with a last stable offset.
func (l *Log) Shrink(ctx context.Context, keep, stable int64, proceed func() bool) (deleted int64) {
	if len(l.surplus(l.current.Load(), keep, stable)) == 0 {
		return 0
	}
	background, cancel := context.WithCancel(l.ctx) // has the retries and the priority of retention
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	err := l.update(background, nil, func(m *manifest) error {
		surplus := l.surplus(m, keep, stable)
		if len(surplus) == 0 || !proceed() {
			return errUnchanged
		}
		deleted = sizeOf(surplus)
		m.startAt(surplus[len(surplus)-1].next)
		return nil
	})
	if err == nil {
		return deleted
	}
	if background.Err() == nil {
		l.store.metrics.maintenanceErrors.Inc()
		l.report("cannot delete or merge segments", err)
	}
	return 0
}

// surplus returns the segments of m that Shrink deletes.
func (l *Log) surplus(m *manifest, keep, stable int64) []segment {
	remaining := m.Size
	if l.o.TailBytes != nil {
		remaining += l.o.TailBytes()
	}
	for i, s := range m.segments {
		remaining -= s.size
		if remaining < keep || s.next > stable || i == len(m.segments)-1 {
			return m.segments[:i]
		}
	}
	return nil
}

// Reclaim schedules retention and, if there is anything to compact, the cleaner.
func (l *Log) Reclaim() {
	l.store.retentionDue.add(l)
	if m := l.current.Load(); l.config.Load().Compact && max(m.progress.FirstDirty, m.Start) < m.End {
		l.store.cleaner.Wake()
	}
}

// retain deletes the longest prefix of segments that are beyond retention.bytes or
// expired. Records that were just written with old timestamps are left to the periodic
// pass, so that consumers of a backfill get a chance to read them.
func (l *Log) retain(now time.Time, periodic bool) error {
	var remaining int64
	m := l.current.Load()
	c := l.config.Load()
	if c.RetentionBytes >= 0 && l.o.TailBytes != nil {
		remaining = l.o.TailBytes()
	}
	remaining += m.Size
	start := m.Start
	cutoff := now.Add(-c.RetentionAge).UnixMilli()
	for _, s := range m.segments {
		remaining -= s.size
		overLimit := c.RetentionBytes >= 0 && remaining >= c.RetentionBytes
		spared := !periodic && s.lastWrite >= cutoff
		expired := c.RetentionAge >= 0 && s.orLastWrite(s.maxTimestamp) < cutoff && !spared
		if !overLimit && !expired {
			break
		}
		start = s.next
	}
	if start == m.Start {
		return nil
	}
	return l.advanceStart(l.ctx, start)
}
