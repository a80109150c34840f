package segment

import (
	"encoding/hex"
	"path"
	"strings"
	"time"

	"github.com/google/uuid"
	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
)

// A deleted partition directory is renamed with deleteSuffix until it is removed.
const (
	deleteSuffix  = "-delete"
	maxNameLength = 255
)

// Delete implements storage.Store.
func (s *Store) Delete(tp kafka.TopicPartition, id kafka.TopicID) error {
	defer fatal.OnPanic()
	s.mu.Lock()
	l := s.logs[tp]
	s.mu.Unlock()
	if l == nil {
		return nil
	}
	l.syncMu.Lock() // a running sync must not write into a recreated topic's directory
	defer l.syncMu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id != id {
		return nil
	}
	dir := path.Join(s.o.Dir, deletedName(tp))
	err := s.o.FS.Rename(l.dir(), dir)
	if err != nil && !isNotExist(err) {
		return l.report("delete", err)
	}
	s.deletions.Add(1)
	l.deleted.Store(true)
	l.copies = nil
	l.fail(l.errDeleted())
	if err == nil {
		// Its bytes count as free before they leave the tenant's account, so no fair limit falls.
		s.remover.add(dir)
	}
	l.countUsage()
	s.removeLog(l)
	if l.state != nil {
		l.producers.Clear()
	}
	for _, seg := range l.segments() {
		seg.retire()
		s.indexes.drop(seg)
	}
	s.remover.start()
	return nil
}

// syncDeletions makes the deletions so far durable. They share one sync, and take none until it matters.
func (s *Store) syncDeletions() error {
	count := s.deletions.Load()
	if s.syncedDeletions.Load() >= count {
		return nil
	}
	if err := s.o.FS.SyncDir(s.o.Dir); err != nil {
		return err
	}
	s.syncedDeletions.Store(count) // if that lowers it, the next call only syncs again
	return nil
}

func (s *Store) removeLog(l *Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logs[l.tp] == l {
		delete(s.logs, l.tp)
	}
	delete(s.dirty, l)
	s.requestCheckpoint()
}

// deletedName returns <topic>-<partition>.<uuid>-delete, shortened to a valid file name
// length.
func deletedName(tp kafka.TopicPartition) string {
	id := uuid.New()
	tail := "." + hex.EncodeToString(id[:]) + deleteSuffix
	name := tp.String()
	return name[:min(len(name), maxNameLength-len(tail))] + tail
}

// minPacedBytes is the size from which old segments are worth a directory for the remover.
const minPacedBytes = 1 << 20

// removeSegments removes the files of retired segments, the oldest first. Unless their space is
// needed at once, it moves the records into a directory for the remover. The caller holds syncMu.
func (l *Log) removeSegments(list []*segment, atOnce bool) error {
	s := l.store
	remove := s.o.FS.Remove
	if !atOnce && sizeOf(list) >= minPacedBytes && s.remover.paces() {
		dir := path.Join(s.o.Dir, deletedName(l.tp))
		_ = s.o.FS.MkdirAll(dir) // without it, each rename fails
		defer s.remover.start()
		defer s.remover.add(dir)
		remove = func(name string) error {
			if strings.HasSuffix(name, logSuffix) {
				if err := s.o.FS.Rename(name, path.Join(dir, path.Base(name))); err == nil {
					return nil
				}
			}
			return s.o.FS.Remove(name)
		}
	}
	for _, seg := range list {
		if err := seg.unlink(remove); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) isClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}

// resumeDeletions queues the directories that an earlier run renamed for deletion.
func (s *Store) resumeDeletions() {
	names, err := s.o.FS.ReadDir(s.o.Dir)
	if err != nil {
		s.log.Warn("cannot list data directory", zap.Error(err))
	}
	for _, name := range names {
		if strings.HasSuffix(name, deleteSuffix) && strings.Contains(name, ".") {
			s.remover.add(path.Join(s.o.Dir, name))
		}
	}
	// On a full disk, recovery may need the space before the worker runs.
	for s.remover.waiting.Load() > 0 && s.disk.poll(time.Now()) < removalHeadroom {
		s.remover.removeNext()
	}
}
