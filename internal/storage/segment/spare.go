package segment

import (
	"cmp"
	"errors"
	"math"
	"path"
	"time"

	"kaasd/internal/storage/vfs"
)

const (
	spareFile = "spare" // in the WAL's directory

	// spareStep is how much the spare file grows at once. Each step takes a sync.
	spareStep = 8 << 20

	// spareMarginPart is the part of a step that a replay leaves to the metadata, so that a topic can be deleted.
	spareMarginPart = 8
)

// spare holds the disk space that a replay of the WAL needs. A power failure takes the unsynced blocks of the
// segments, and another program can fill the volume before the next start. It is safe for concurrent use.
//
// That program may still be writing, and takes whatever is freed. So the file gives up space only when the
// store needs it, and never all of it for long.
//
// The file has blocks but no size, so a copy of the data directory does not grow by it.
type spare struct {
	store *Store
	mu    orderedMutex
	limit int64 // bytes; 0 without a WAL
	size  int64 // bytes that this process knows to be held durably
}

func (s *spare) name() string { return path.Join(walDir(s.store.o.Dir), spareFile) }

func (s *spare) step() int64 { return min(spareStep, s.limit/2) }

// hold ensures space for a replay of that many bytes, as far as the limit allows.
func (s *spare) hold(bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	step := s.step()
	if step == 0 {
		return nil
	}
	size := min((bytes+step/spareMarginPart)/step*step+step, s.limit)
	if size <= s.size {
		return nil
	}
	reserve := noReserve
	if size == step { // a volume that has reached its reserve is the most likely to fill
		reserve = halfReserve
	}
	if err := s.store.disk.allocate(size-s.size, time.Now(), reserve); err != nil {
		return err
	}
	err := s.allocate(size)
	if errors.Is(err, errors.ErrUnsupported) {
		s.store.log.Info("the file system cannot hold space for a recovery, so a start after a power failure needs free space")
		s.size, err = math.MaxInt64, nil
	}
	return err
}

// allocate makes the file hold size bytes. The caller holds mu.
func (s *spare) allocate(size int64) error {
	file, err := s.store.o.FS.OpenWrite(s.name())
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Allocate(size); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if s.size == 0 {
		err = s.store.o.FS.SyncDir(walDir(s.store.o.Dir))
	}
	if err == nil {
		s.size = size
	}
	return err
}

// remove reports whether there was a file. The caller holds mu.
func (s *spare) remove() bool {
	s.size = 0
	return s.store.o.FS.Remove(s.name()) == nil
}

// freeForReplay gives up all but the margin.
func (s *spare) freeForReplay() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remove() {
		s.takeBack(s.step() / spareMarginPart)
	}
}

// takeBack holds up to size bytes of what remove has freed. A file of an earlier run may have had fewer. The
// caller holds mu.
func (s *spare) takeBack(size int64) {
	for size >= vfs.BlockSize && errors.Is(s.allocate(size), vfs.ErrFull) {
		size /= 2
	}
}

// lend repeats a write for which the disk has no space, with that of the file. It then takes half of it back for
// the next such write.
func (s *spare) lend(write func() error) error {
	err := write()
	if !errors.Is(err, vfs.ErrFull) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := min(cmp.Or(s.size, s.step()/spareMarginPart), s.step()) / 2
	if !s.remove() {
		return err
	}
	err = write()
	s.takeBack(rest)
	return err
}

// renew creates the file again if it is missing or has given up space, as soon as the disk allows.
func (s *spare) renew() {
	s.mu.Lock()
	if !vfs.Exists(s.store.o.FS, s.name()) {
		s.size = 0
	}
	s.mu.Unlock()
	_ = s.hold(0) // a full disk has its own warning
}

// trim returns what an earlier run has added, unless the disk is too full to get the first step back.
func (s *spare) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size == 0 && s.limit > 0 && s.store.disk.poll(time.Now()) >= s.step() {
		s.remove()
	}
}
