package segment

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"path"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// ErrIncomplete reports that a data directory lacks a part of an internal log.
var ErrIncomplete = errors.New("is incomplete")

// syncedSegments yields the checkpointed segments that had synced records above the log
// start offset, each as its base offset and the end of those records.
func (m *checkpointEntry) syncedSegments(fsys vfs.FS, dir string) iter.Seq2[int64, int64] {
	start, _ := readStart(fsys, dir) // loading the log reports an invalid file
	start = max(start, m.start)
	return func(yield func(base, next int64) bool) {
		for i, base := range m.bases {
			next := m.recoveryPoint
			if i+1 < len(m.bases) {
				next = min(next, m.bases[i+1])
			}
			if next > max(base, start) && !yield(base, next) {
				return
			}
		}
	}
}

// missingSegments returns the syncedSegments that are not in dir.
//
// After an unclean shutdown, the result holds only for internal logs. Retention and
// compaction may have removed a topic's segments since the checkpoint.
func (m *checkpointEntry) missingSegments(fsys vfs.FS, dir string) (bases []int64) {
	for base := range m.syncedSegments(fsys, dir) {
		if _, err := fsys.Stat(path.Join(dir, baseName(base)+logSuffix)); isNotExist(err) {
			bases = append(bases, base)
		}
	}
	return bases
}

// checkInternalLogs fails if an internal log has lost synced batches. It runs before anything
// is written, so that a restart loop cannot replace the log with an empty one.
func (s *Store) checkInternalLogs(entries []*checkpointEntry) error {
	for _, m := range entries {
		if !m.tp.IsInternal() {
			continue
		}
		loss, err := s.findLoss(m)
		if err != nil {
			return fmt.Errorf("check %s: %w", path.Join(s.o.Dir, m.tp.String()), err)
		}
		if loss == "" {
			continue
		}
		return fmt.Errorf("data directory %s %w: %s (%s)", s.o.Dir, ErrIncomplete, loss, s.restoreAdvice(m.tp))
	}
	return nil
}

// restoreAdvice says what to do about an internal log that has lost synced batches.
func (s *Store) restoreAdvice(tp kafka.TopicPartition) string {
	advice := "restore the whole directory from a backup"
	if !s.strict(tp) {
		advice += fmt.Sprintf(", or delete the file %q in it to start without the offsets, groups or transactions in that log", checkpointFile)
	}
	return advice
}

// findLoss describes the first segment of an internal log that is missing or too short.
func (s *Store) findLoss(m *checkpointEntry) (string, error) {
	dir := path.Join(s.o.Dir, m.tp.String())
	for base, next := range m.syncedSegments(s.o.FS, dir) {
		name := path.Join(m.tp.String(), baseName(base)+logSuffix)
		end, err := readSegmentEnd(s.o.FS, path.Join(s.o.Dir, name), base, math.MaxInt64)
		switch {
		case isNotExist(err) && !vfs.Exists(s.o.FS, dir):
			return m.tp.String() + " is missing", nil
		case isNotExist(err):
			return name + " is missing", nil
		case err != nil:
			return "", err
		case end < next && !s.strict(m.tp): // loading a strict log reports the exact cause
			return fmt.Sprintf("%s ends at offset %d, but everything below %d was synced", name, end, next), nil
		}
	}
	return "", nil
}

// readSegmentEnd returns the offset after the last batch of a segment file that has a valid header.
// From the offset verifyFrom on, its checksum must be valid too.
func readSegmentEnd(fsys vfs.FS, name string, base, verifyFrom int64) (int64, error) {
	file, err := fsys.Open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return 0, err
	}
	w := newScanner(&vfs.Salvaged{File: file}, size)
	defer w.close()
	end := base
	for pos := int64(0); ; {
		b, err := w.header(pos)
		if err == nil && b.BaseOffset() >= verifyFrom {
			b, err = w.batch(b, pos)
		}
		if errors.Is(err, errUnreadable) {
			return 0, err
		}
		if err != nil {
			return end, nil
		}
		end = b.NextOffset()
		pos += b.Size()
	}
}

// reportMissingDirs logs the partitions that have lost their directory since a clean
// shutdown, because they are otherwise loaded only when they are used.
func (s *Store) reportMissingDirs(found map[kafka.TopicPartition]bool) {
	for _, l := range s.all() {
		if !found[l.tp] && l.checkpointed != nil {
			l.reportMissingDir()
		}
	}
}

// reportMissingDir logs that the directory of a checkpointed log is gone, unless it had no
// synced records.
func (l *Log) reportMissingDir() {
	m := l.checkpointed
	if m.recoveryPoint <= m.start {
		return
	}
	l.store.metrics.countGap()
	l.logger().Error("partition directory is missing; its records are lost (stop the broker and restore the data directory from a backup)",
		zap.String("dir", l.dir()), zap.Int64("start_offset", m.start), zap.Int64("end_offset", m.end))
}
