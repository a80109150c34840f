package segment

import (
	"encoding/hex"
	"path"
	"regexp"
	"strings"
	"time"
	"uuid"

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
	if l.ownsDir() {
		// Its bytes count as free before they leave the tenant's account, so no fair limit falls.
		if err := s.discardDir(tp); err != nil && !isNotExist(err) {
			return l.report("delete", err)
		}
	}
	l.deleted.Store(true)
	l.copies = nil
	l.fail(l.errDeleted())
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

// ownsDir reports whether the directory of the log's name is the log's. If it has never been written to, one
// of that name belongs to another program. The caller holds mu.
func (l *Log) ownsDir() bool {
	if l.checkpointed != nil || len(l.segments()) > 0 || l.copies != nil {
		return true
	}
	id, _ := readMetadata(l.store.o.FS, l.dir())
	return id == l.id
}

// discardDir hands a partition's directory to the remover.
func (s *Store) discardDir(tp kafka.TopicPartition) error {
	dir, err := s.renameDir(tp, deleteSuffix)
	if err == nil {
		s.remover.add(dir)
	}
	return err
}

// renameDir frees the name of a partition's directory, and returns its new path.
func (s *Store) renameDir(tp kafka.TopicPartition, suffix string) (string, error) {
	dir := path.Join(s.o.Dir, uniqueName(tp, suffix))
	err := s.o.FS.Rename(path.Join(s.o.Dir, tp.String()), dir)
	s.deletions.Add(1)
	return dir, err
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

// deletedName matches the results of uniqueName with deleteSuffix.
var deletedName = regexp.MustCompile(`\.[0-9a-f]{32}` + deleteSuffix + `$`)

// uniqueName returns <topic>-<partition>.<uuid><suffix>, shortened to a valid file name length.
func uniqueName(tp kafka.TopicPartition, suffix string) string {
	id := uuid.New()
	tail := "." + hex.EncodeToString(id[:]) + suffix
	name := tp.String()
	return name[:min(len(name), maxNameLength-len(tail))] + tail
}

// minPacedBytes is the size from which old segments are worth a directory for the remover.
const minPacedBytes = 1 << 20

// removeSegments removes the files of retired segments, the oldest first. It moves large records into a
// directory for the remover. If the disk had no space to record the deletion, it frees them at once,
// and keeps their order with a sync for each. The caller holds syncMu.
func (l *Log) removeSegments(list []*segment, recorded bool) error {
	s := l.store
	remove := s.o.FS.Remove
	switch {
	case !recorded:
		remove = func(name string) error {
			err := s.o.FS.Remove(name)
			if strings.HasSuffix(name, logSuffix) {
				_ = s.o.FS.SyncDir(l.dir()) // the space matters more than the order
			}
			return err
		}
	case sizeOf(list) >= minPacedBytes && s.remover.paces():
		dir := path.Join(s.o.Dir, uniqueName(l.tp, deleteSuffix))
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
		if deletedName.MatchString(name) {
			s.remover.add(path.Join(s.o.Dir, name))
		}
	}
	// On a full disk, recovery may need the space before the worker runs.
	for s.remover.waiting.Load() > 0 && s.disk.poll(time.Now()) < removalHeadroom {
		s.remover.removeNext()
	}
}
