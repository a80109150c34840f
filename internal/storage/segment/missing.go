package segment

import (
	"errors"
	"fmt"
	"path"

	"go.uber.org/zap"

	"kaasd/internal/storage/vfs"
)

// ErrIncomplete reports that a data directory lacks a part of an internal log.
var ErrIncomplete = errors.New("is incomplete")

// missingSegments returns the checkpointed segments that had synced records above the log
// start offset and are not in dir.
//
// After an unclean shutdown, the result holds only for internal logs. Retention and
// compaction may have removed a topic's segments since the checkpoint.
func (m *checkpointEntry) missingSegments(fsys vfs.FS, dir string) (bases []int64) {
	start, _ := readStart(fsys, dir) // loading the log reports an invalid file
	start = max(start, m.start)
	for i, base := range m.bases {
		next := m.recoveryPoint
		if i+1 < len(m.bases) {
			next = min(next, m.bases[i+1])
		}
		_, err := fsys.Stat(path.Join(dir, baseName(base)+logSuffix))
		if isNotExist(err) && next > max(base, start) {
			bases = append(bases, base)
		}
	}
	return bases
}

// checkInternalLogs fails if an internal log has lost a segment. It runs before anything
// is written, so that a restart loop cannot replace the log with an empty one.
func (s *Store) checkInternalLogs(entries []*checkpointEntry) error {
	for _, m := range entries {
		if !m.tp.IsInternal() {
			continue
		}
		name := m.tp.String()
		bases := m.missingSegments(s.o.FS, path.Join(s.o.Dir, name))
		if len(bases) == 0 {
			continue
		}
		advice := "restore the whole directory from a backup"
		if !s.strict(m.tp) {
			advice += fmt.Sprintf(", or delete the file %q in it to start without the offsets, groups or transactions in that log", checkpointFile)
		}
		if vfs.Exists(s.o.FS, path.Join(s.o.Dir, name)) {
			name = path.Join(name, baseName(bases[0])+logSuffix)
		}
		return fmt.Errorf("data directory %s %w: %s is missing (%s)", s.o.Dir, ErrIncomplete, name, advice)
	}
	return nil
}

// reportMissingDirs logs the partitions that have lost their directory since a clean
// shutdown, because they are otherwise loaded only when they are used.
func (s *Store) reportMissingDirs() error {
	names, err := s.o.FS.ReadDir(s.o.Dir)
	if err != nil {
		return fmt.Errorf("list data directory %s: %w", s.o.Dir, err)
	}
	found := make(map[string]bool, len(names))
	for _, name := range names {
		found[name] = true
	}
	for _, l := range s.all() {
		if !found[l.tp.String()] {
			l.reportMissingDir()
		}
	}
	return nil
}

// reportMissingDir logs that the directory of a checkpointed log is gone, unless it had no
// synced records.
func (l *Log) reportMissingDir() {
	m := l.checkpointed
	if m.recoveryPoint <= m.start {
		return
	}
	l.store.metrics.errors.WithLabelValues("gap").Inc()
	l.logger().Error("partition directory is missing; its records are lost (stop the broker and restore the data directory from a backup)",
		zap.String("dir", l.dir()), zap.Int64("start_offset", m.start), zap.Int64("end_offset", m.end))
}
