package segment

import "path"

// useCheckpoint sets the offsets of an unloaded log from its checkpoint entry.
func (l *Log) useCheckpoint(m *checkpointEntry) {
	l.start.Store(m.start)
	l.end.Store(m.end)
	l.hw.Store(m.end)
	l.offsetsKnown.Store(true)
}

// currentEntry returns the log's entry for the next checkpoint, or nil if it has no
// segments.
func (l *Log) currentEntry() *checkpointEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return l.checkpointed
	}
	list := l.segments()
	if len(list) == 0 {
		return nil
	}
	m := &checkpointEntry{
		id: l.id, tp: l.tp, start: l.start.Load(), recoveryPoint: l.recoveryPoint, end: l.end.Load(), epoch: l.epoch,
		size: list[len(list)-1].size.Load(), bytes: sizeOf(list), oldest: -1,
	}
	if ts := list[0].maxTS.Load(); ts != unknownTimestamp {
		m.oldest = ts
	}
	for _, s := range list {
		m.bases = append(m.bases, s.base)
	}
	return m
}

// matches reports whether the log was fully synced at the checkpoint and still has the
// same segments, active segment size and start offset.
func (m *checkpointEntry) matches(r *recovery) bool {
	if m == nil || !m.fullySynced() || len(m.bases) != len(r.bases) || len(r.bases) == 0 {
		return false
	}
	for i := range m.bases {
		if m.bases[i] != r.bases[i] {
			return false
		}
	}
	if start, err := readStart(r.fs, r.dir); err != nil || start > m.start {
		return false
	}
	size, err := r.fs.Stat(path.Join(r.dir, baseName(r.bases[len(r.bases)-1])+logSuffix))
	return err == nil && size == m.size
}
