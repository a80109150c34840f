package segment

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// errUnrecoverable rejects appends to all topics once a strict log has vanished. Reads go on, to let the records be saved.
var errUnrecoverable = kafka.Errorf(kafka.KafkaStorageError, "the metadata log is lost, so a restart would find no topic")

// checkFiles looks for files that another program has removed, replaced or emptied. Writes and syncs use
// open descriptors and would go on succeeding, but a restart would not find their records.
//
// It precedes the release of the WAL, which thus keeps its copies of such a log.
func (s *Store) checkFiles() {
	if s.flushes.err() != nil { // the disk is to blame
		return
	}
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
	s.spare.renew()
}

// restoreProperties writes meta.properties again if it is gone, because the next startup needs it.
func (s *Store) restoreProperties() {
	s.propsMu.Lock()
	defer s.propsMu.Unlock()
	name := path.Join(s.o.Dir, propertiesFile)
	if size, err := s.o.FS.Stat(name); !isNotExist(err) && (err != nil || size > 0) {
		return
	}
	err := s.saveProperties(s.o.FS, *s.props.Load())
	s.log.Warn("another program has removed or emptied a file; writing it again", zap.String("file", name), zap.Error(err))
}

// checkFiles takes the log offline if its files have vanished. moved is the result for the data directory.
func (l *Log) checkFiles(moved error) {
	if l.failed.Load() != nil || moved == nil && l.findVanished() == nil {
		return
	}
	if l.store.flushes.confirm() != nil { // a failed flush can leave zeros too, which the next recovery replaces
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
	if moved == nil && l.store.strict(l.tp) {
		l.store.unrecoverable.Store(true)
		l.logger().Error("all topics are read-only, and the broker cannot start on this directory again " +
			"(save the records with kaasd topic copy before you stop it, or restore a backup)")
	}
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
	want := s.fileSize() // first, because appends go on
	if s.size.Load() == 0 {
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
	return cmp.Or(file.CheckName(s.logPath), s.checkHeaders(file.File, want))
}

// maxCheckedHeaders bounds the reads of one checkHeaders.
const maxCheckedHeaders = 32

// checkHeaders finds a file that was emptied, as by logrotate, or overwritten with an older copy. The next append has
// given it the right size again, but has left zeros. They take the last header that was checked, or one of the
// next ones, unless the copy is newer than those.
func (s *segment) checkHeaders(file vfs.File, size int64) error {
	header := make(record.Batch, record.HeaderSize)
	pos, last := s.checkedHeader, s.checkedHeader
	for range maxCheckedHeaders {
		if pos >= size {
			break
		}
		if _, err := readFull(file, header, pos); err != nil {
			return nil // a read reports that, and a restart may not meet it
		}
		if header.Magic() != record.Magic2 {
			return fmt.Errorf("%s has lost its batch at byte %d", s.logPath, pos)
		}
		last = pos
		pos = max(pos+header.Size(), s.checkedSize)
	}
	s.checkedHeader, s.checkedSize = last, size
	return nil
}

// acquireIfOpen is acquire for a file that is open, and otherwise returns nil. It does not count as a use.
func (s *segment) acquireIfOpen() *segmentFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		s.refs++
	}
	return s.file
}
