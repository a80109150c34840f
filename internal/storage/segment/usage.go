package segment

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/fatal"
)

// totalAdvice ends each warning about a full disk.
const totalAdvice = "; log.retention.total.bytes or a tenant's total_retention bounds the topics, " +
	"except for exempt ones and segments from before the total"

// WarnIfTotalDoesNotFit warns if the disk can fill before the broker's total retention deletes enough.
// A log exceeds its share by up to one segment, and one from before the total can be the whole log.
// Call it once the logs have their configs.
func (s *Store) WarnIfTotalDoesNotFit(total int64) {
	free, reserve, err := s.FreeSpace()
	if err != nil || total == 0 {
		return
	}
	growth := total
	for _, l := range s.all() {
		if c := l.cfg.Load(); c == nil || c.Total == nil || c.Total.Bytes.Load() == 0 {
			continue
		}
		size := l.Size()
		meanSegment := size / int64(max(l.segmentCount(), 1))
		growth += meanSegment - size
	}
	if growth > free-reserve {
		s.log.Warn("writes can be rejected before log.retention.total.bytes deletes old segments (enlarge the disk, or lower the total)",
			zap.Int64("needed_bytes", growth), zap.Int64("free_bytes", free), zap.Int64("reserve_bytes", reserve))
	}
}

// segmentCount does not load the log.
func (l *Log) segmentCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil && l.checkpointed != nil {
		return len(l.checkpointed.bases)
	}
	return len(l.segments())
}

// countUsage updates the tenant's account without loading the log. The caller holds mu.
func (l *Log) countUsage() {
	switch m := l.checkpointed; {
	case l.deleted.Load():
		l.usage.Set(0, 0)
	case l.state != nil:
		l.usage.Set(sizeOf(l.segments()), len(l.segments()))
	case m != nil && l.offsetsKnown.Load():
		l.usage.Set(m.bytes, len(m.bases))
	}
}

// Reclaim implements storage.Log.
func (l *Log) Reclaim(ctx context.Context) {
	defer fatal.OnPanic()
	now := time.Now()
	l.retain(ctx, now)
	if !l.cfg.Load().Compact || l.Size() == 0 || l.ready() != nil {
		return
	}
	l.mu.Lock()
	firstDirty := max(l.cleaned.FirstDirty, l.start.Load())
	end, active := l.end.Load(), l.last()
	l.mu.Unlock()
	if active == nil || firstDirty >= end {
		return
	}
	// Each roll adds a segment, so the next one waits until the cleaner has caught up.
	if firstDirty >= active.base {
		l.rollAt(end, now)
	}
	l.store.cleaner.Wake()
}

// Shrink implements storage.Log.
func (l *Log) Shrink(_ context.Context, keep int64, proceed func() bool) (deleted int64) {
	defer fatal.OnPanic()
	if l.ready() != nil {
		return 0
	}
	stable := l.offsets().LastStable
	list := l.segments()
	n, remaining := 0, sizeOf(list)
	for ; n < len(list)-1; n++ {
		remaining -= list[n].size.Load()
		if remaining < keep || list[n].next.Load() > stable {
			break
		}
	}
	if n == 0 {
		return 0
	}
	return l.deleteSegmentsIf(list[n].base, proceed)
}
