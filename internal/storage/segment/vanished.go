package segment

import (
	"fmt"
	"path"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
)

// checkFiles looks for files that another program has removed, replaced or emptied. Writes and syncs use
// open descriptors and would go on succeeding, but a restart would not find their records.
//
// It precedes the release of the WAL, which thus keeps its copies of such a log.
func (s *Store) checkFiles() {
	moved := s.lock.Check()
	for _, l := range s.all() {
		l.checkFiles(moved)
	}
	if moved != nil {
		return
	}
	s.restoreProperties()
	if s.groups.wal == nil {
		return
	}
	s.releasing.Lock()
	defer s.releasing.Unlock()
	if err := s.groups.wal.CheckFiles(); err != nil {
		s.log.Warn("another program has changed the write-ahead log; syncing all logs and creating it again", zap.Error(err))
	}
}

// restoreProperties writes meta.properties again if it is gone, because the next startup needs it.
func (s *Store) restoreProperties() {
	s.propsMu.Lock()
	defer s.propsMu.Unlock()
	name := path.Join(s.o.Dir, propertiesFile)
	if size, err := s.o.FS.Stat(name); !isNotExist(err) && (err != nil || size > 0) {
		return
	}
	err := s.saveProperties(*s.props.Load())
	s.log.Warn("another program has removed or emptied a file; writing it again", zap.String("file", name), zap.Error(err))
}

// checkFiles takes the log offline if its files have vanished. moved is the result for the data directory.
func (l *Log) checkFiles(moved error) {
	if l.failed.Load() != nil || moved == nil && l.findVanished() == nil {
		return
	}
	// Retention, compaction and Delete change the files under this lock, so only now is the result certain.
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	err := moved
	if err == nil {
		err = l.findVanished()
	}
	if err == nil || l.failed.Load() != nil {
		return
	}
	if moved == nil {
		l.store.metrics.countGap()
	}
	l.failPermanently("check", fmt.Errorf("another program has changed the data directory: %w", err))
}

// findVanished checks the segments that have got records since the last check, and the active one. A topic
// stays usable without its older segments, but an internal log does not.
func (l *Log) findVanished() error {
	end, list := l.end.Load(), l.segments()
	for i, seg := range slices.Backward(list) {
		old := i < len(list)-1 && seg.next.Load() <= l.checkedEnd.Load()
		if old && !l.tp.IsInternal() {
			break
		}
		if err := seg.checkFile(); err != nil {
			return err
		}
	}
	l.checkedEnd.Store(end)
	return nil
}

// checkFile fails if the segment's name no longer leads to its batches. It opens no file.
func (s *segment) checkFile() error {
	want := s.size.Load() // first, because appends go on
	if want == 0 {
		return nil
	}
	size, err := s.files.fs.Stat(s.logPath)
	if isNotExist(err) {
		return err
	}
	if err == nil && size < want {
		return fmt.Errorf("%s has %d bytes, expected %d", s.logPath, size, want)
	}
	file := s.acquireIfOpen()
	if file == nil {
		return nil
	}
	defer s.release()
	if err := file.CheckName(s.logPath); err != nil {
		return err
	}
	// If a file is emptied, as by logrotate, the next append gives it the right size again.
	header := make(record.Batch, record.HeaderSize)
	if _, err := readFull(file, header, 0); err == nil && header.Magic() == 0 {
		return fmt.Errorf("%s has been emptied", s.logPath)
	}
	return nil
}

// acquireIfOpen is acquire for a file that is open, and otherwise returns nil. It does not count as a use.
func (s *segment) acquireIfOpen() vfs.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		s.refs++
	}
	return s.file
}
