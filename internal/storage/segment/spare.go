package segment

import (
	"errors"
	"math"
	"path"
)

const (
	spareFile = "spare" // in the WAL's directory

	// spareStep is how much the spare file grows at once. Each step takes a sync.
	spareStep = 8 << 20

	// spareMarginPart is the part of a step that is left after a replay, for the repairs of the coordinators and
	// the deletion of a topic.
	spareMarginPart = 8
)

// spare holds the disk space that a replay of the WAL needs. A power failure takes the unsynced blocks of the
// segments, and another program can fill the volume before the next start. It is safe for concurrent use.
//
// The file has blocks but no size, so a copy of the data directory does not grow by it.
type spare struct {
	store *Store
	mu    orderedMutex
	limit int64 // bytes; 0 until the WAL starts
	size  int64 // bytes that are held durably
}

func (s *spare) name() string { return path.Join(walDir(s.store.o.Dir), spareFile) }

// hold ensures space for a replay of that many bytes, as far as the limit allows.
func (s *spare) hold(bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	step := min(spareStep, s.limit/2)
	if step == 0 {
		return nil
	}
	size := min((bytes+step/spareMarginPart)/step*step+step, s.limit)
	if size <= s.size {
		return nil
	}
	if err := s.store.disk.allocateWAL(size - s.size); err != nil {
		return err
	}
	err := s.allocate(size)
	if errors.Is(err, errors.ErrUnsupported) {
		s.store.log.Info("the file system cannot hold space for a recovery, so a start after a power failure needs free space")
		size, err = math.MaxInt64, nil
	}
	if err == nil {
		s.size = size
	}
	return err
}

func (s *spare) allocate(size int64) error {
	file, err := s.store.o.FS.OpenWrite(s.name())
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Allocate(size); err != nil {
		return err
	}
	if err := file.Sync(); err != nil || s.size > 0 {
		return err
	}
	return s.store.o.FS.SyncDir(walDir(s.store.o.Dir))
}

// free gives the space to the file system, and reports whether there was a file.
func (s *spare) free() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size = 0
	return s.store.o.FS.Remove(s.name()) == nil
}
