package segment

import (
	"context"
	"time"

	"kaasd/internal/storage"
)

// retain is the periodic retention pass over one log. It also expires idle
// producers.
func (l *Log) retain(ctx context.Context, now time.Time) {
	l.expireProducers(now)
	cfg := l.cfg.Load()
	if !l.needsRetention(now, cfg) || l.ready() != nil {
		return
	}
	l.deleteOldSegments(now, cfg, func(seg *segment) bool { return l.expired(ctx, seg, now, cfg) })
}

// retainAfterRoll is the pass that follows a roll, so that a fast producer cannot
// overshoot the limits for a whole check interval. Records that were just written
// with old timestamps are left to the periodic pass: as with Kafka, consumers of
// a backfill get a chance to read them.
func (l *Log) retainAfterRoll(ctx context.Context, now time.Time) {
	cfg := l.cfg.Load()
	l.deleteOldSegments(now, cfg, func(seg *segment) bool {
		return l.expired(ctx, seg, now, cfg) && seg.writtenBefore(now.Add(-cfg.RetentionAge))
	})
}

// retainIfShortOfSpace applies retention.bytes in the producer's goroutine. A fast producer
// could otherwise outrun the background pass, and lose records to its tenant's limit.
func (l *Log) retainIfShortOfSpace() {
	cfg := l.cfg.Load()
	if cfg.RetentionBytes < 0 || !cfg.ShortOfSpace() {
		return
	}
	if list := l.segments(); len(list) > 1 && sizeOf(list[1:]) >= cfg.RetentionBytes {
		l.deleteSegmentsBelow(list[1].base)
	}
}

// needsRetention reports whether a pass may have work to do. It uses the
// checkpoint to avoid loading idle logs.
func (l *Log) needsRetention(now time.Time, cfg *storage.Config) bool {
	if l.serving.Load() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state != nil { // recovered at startup and not used since
		return cfg.RetentionAge >= 0 || cfg.RetentionBytes >= 0
	}
	m := l.checkpointed
	if m == nil || m.bytes == 0 {
		return false
	}
	mayHaveExpired := cfg.RetentionAge >= 0 && (m.oldest < 0 || m.oldest < now.Add(-cfg.RetentionAge).UnixMilli())
	return mayHaveExpired || cfg.RetentionBytes >= 0 && m.bytes > cfg.RetentionBytes
}

// deleteOldSegments deletes the longest prefix of segments that are below the log
// start offset, beyond retention.bytes or expired. That can include the active one.
func (l *Log) deleteOldSegments(now time.Time, cfg *storage.Config, expired func(*segment) bool) {
	end := l.end.Load() // read first, so that rollAt notices any later append
	list := l.segments()
	n, remaining := 0, sizeOf(list)
	for _, seg := range list {
		remaining -= seg.size.Load()
		overLimit := cfg.RetentionBytes >= 0 && remaining >= cfg.RetentionBytes
		if seg.next.Load() > l.start.Load() && !overLimit && !expired(seg) {
			break
		}
		n++
	}
	switch {
	case n == 0:
	case n == len(list) && l.rollAt(end, now):
		l.deleteSegmentsBelow(end)
	default:
		l.deleteSegmentsBelow(list[min(n, len(list)-1)].base)
	}
}

// expired reports whether every record in seg is older than retention.ms. As in
// Kafka, a segment without timestamps ages from its last write.
func (l *Log) expired(ctx context.Context, seg *segment, now time.Time, cfg *storage.Config) bool {
	if cfg.RetentionAge < 0 {
		return false
	}
	cutoff := now.Add(-cfg.RetentionAge)
	if ts, err := l.headerMaxTimestamp(seg); err != nil || ts >= cutoff.UnixMilli() {
		return false
	}
	ts, err := l.newest(ctx, seg)
	if err != nil {
		return false
	}
	if ts < 0 {
		return seg.writtenBefore(cutoff)
	}
	return ts < cutoff.UnixMilli()
}

// rollAt rolls a non-empty active segment if the log still ends at end and is
// fully committed. It reports whether it did.
func (l *Log) rollAt(end int64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed.Load() != nil || l.end.Load() != end || l.hw.Load() < end || l.last().size.Load() == 0 {
		return false
	}
	_, err := l.roll(now)
	if err != nil {
		l.report("retain", err)
	}
	return err == nil
}

// runRetention applies retention to all logs at each check interval, and to
// single logs after they roll, until ctx is canceled.
func (s *Store) runRetention(ctx context.Context) {
	tick := time.NewTicker(s.o.RetentionInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			s.retain(ctx, now)
		case l := <-s.rolled:
			l.retentionQueued.Store(false)
			l.retainAfterRoll(ctx, time.Now())
		}
	}
}

// retain runs the periodic pass over all logs and closes idle files.
func (s *Store) retain(ctx context.Context, now time.Time) {
	s.lastRetention.Store(&now)
	for _, l := range s.all() {
		if ctx.Err() != nil {
			return
		}
		l.retain(ctx, now)
		l.saveProducerTimes()
	}
	s.files.sweep()
}

// retentionQueueSize is the capacity of Store.rolled. A log that does not fit
// waits for its next roll or the periodic pass.
const retentionQueueSize = 1024

// queueRetention schedules retainAfterRoll without blocking.
func (l *Log) queueRetention() {
	if l.retentionQueued.Swap(true) {
		return
	}
	select {
	case l.store.rolled <- l:
	default:
		l.retentionQueued.Store(false)
	}
}
