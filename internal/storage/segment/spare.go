package segment

import (
	"cmp"
	"errors"
	"math"
	"path"
	"sync/atomic"
	"time"

	"kaasd/internal/storage/vfs"
)

// These files are in the WAL's directory.
const (
	spareFile       = "spare"
	spareWritesFile = "spare-writes"
)

const (
	// spareStep is how much the space for a replay grows at once. Each step takes a sync.
	spareStep = 8 << 20

	// spareMarginPart is the part of a step that stays for the metadata, so that a topic can be deleted.
	spareMarginPart = 8
)

// spare holds disk space against another program that fills the volume. It is safe for concurrent use.
//
// That program may still be writing, and takes whatever is freed. A file can only give up all of its space and then
// take a part back, and a crash in between would lose the rest. So there are two files:
//
//   - replay has what a replay of the WAL needs, because a crash takes the write buffers and the unsynced blocks
//     of the segments. Only a recovery frees it.
//   - writes is lent to the write buffers and the metadata. If it is lost or spent, a buffer stays in memory, and
//     the next start replays it.
//
// The files have blocks but no size, so a copy of the data directory does not grow by them.
type spare struct {
	store       *Store
	unsupported atomic.Bool // the file system cannot hold space
	mu          orderedMutex
	replay      heldSpace
	writes      heldSpace
}

// heldSpace is one file of a spare. All numbers are bytes, and 0 without a WAL.
type heldSpace struct {
	name        string
	step, limit int64
	size        int64 // what this process knows to be held durably
}

// plan sizes the files for a WAL.
func (s *spare) plan(walBytes int64) {
	dir, step := walDir(s.store.o.Dir), min(spareStep, walBytes)
	s.replay = heldSpace{name: path.Join(dir, spareFile), step: step, limit: 2 * walBytes}
	s.writes = heldSpace{name: path.Join(dir, spareWritesFile), step: step / 2, limit: walBytes / 2}
}

func (s *spare) margin() int64 { return s.replay.step / spareMarginPart }

// hold ensures space for the write buffers and for a replay of that many bytes, as far as the limits allow.
func (s *spare) hold(bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.grow(&s.writes, s.store.writeBuffers.diskBytes()); err != nil {
		return err
	}
	return s.grow(&s.replay, bytes)
}

// grow makes f hold that many bytes and the margin, in whole steps. The caller holds mu.
func (s *spare) grow(f *heldSpace, bytes int64) error {
	if f.step == 0 {
		return nil
	}
	size := min((bytes+s.margin())/f.step*f.step+f.step, f.limit)
	if size <= f.size {
		return nil
	}
	reserve := noReserve
	if size == f.step { // a volume that has reached its reserve is the most likely to fill
		reserve = halfReserve
	}
	if err := s.store.disk.allocate(size-f.size, time.Now(), reserve); err != nil {
		return err
	}
	err := s.allocate(f, size)
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	f.size = math.MaxInt64
	if !s.unsupported.Swap(true) {
		s.store.log.Info("the file system cannot hold space for a recovery, so a start after a power failure needs free space")
	}
	return nil
}

// allocate makes f hold size bytes. The caller holds mu.
func (s *spare) allocate(f *heldSpace, size int64) error {
	file, err := s.store.o.FS.OpenWrite(f.name)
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
	if f.size == 0 {
		err = s.store.o.FS.SyncDir(walDir(s.store.o.Dir))
	}
	if err == nil {
		f.size = size
	}
	return err
}

// remove reports whether there was a file. The caller holds mu.
func (s *spare) remove(f *heldSpace) bool {
	f.size = 0
	return s.store.o.FS.Remove(f.name) == nil
}

func (s *spare) freeForReplay() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(&s.replay)
}

// lend repeats a write of the metadata for which the disk has no space, with the space for writes. It then takes back
// half a step for the next such write, or what the write buffers need if that is more.
func (s *spare) lend(write func() error) error {
	return s.repeatWithSpace(write, func(size int64) int64 {
		forMetadata := min(cmp.Or(size, s.margin()), s.writes.step) / 2
		return max(forMetadata, min(s.store.writeBuffers.diskBytes()+s.margin(), size-s.margin()/2))
	})
}

// lendToBuffer is lend for a write buffer. It gives up only that many bytes, and leaves the metadata half of its margin.
func (s *spare) lendToBuffer(bytes int64, write func() error) error {
	return s.repeatWithSpace(write, func(size int64) int64 {
		if rest := size - bytes - vfs.BlockSize; rest >= s.margin()/2 {
			return rest
		}
		return 0
	})
}

// repeatWithSpace calls keep, with mu, for the part of the file's size to hold afterwards. With 0, nothing is lent.
func (s *spare) repeatWithSpace(write func() error, keep func(size int64) int64) error {
	err := write()
	if !errors.Is(err, vfs.ErrFull) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := keep(s.writes.size)
	if rest == 0 || !s.remove(&s.writes) {
		return err
	}
	err = write()
	// A file of an earlier run may have had less, and other writes may have taken some. It gives way in small
	// steps, because the remaining buffers need the rest.
	for rest >= vfs.BlockSize && errors.Is(s.allocate(&s.writes, rest), vfs.ErrFull) {
		rest -= max(rest/16, vfs.BlockSize)
	}
	return err
}

// renew creates the files again if they are missing or have given up space, as soon as the disk allows.
func (s *spare) renew() {
	s.mu.Lock()
	for _, f := range []*heldSpace{&s.writes, &s.replay} {
		if !vfs.Exists(s.store.o.FS, f.name) {
			f.size = 0
		}
	}
	s.mu.Unlock()
	_ = s.hold(0) // a full disk has its own warning
}

// trim returns what an earlier run has added, unless the disk is too full to get the first steps back.
func (s *spare) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range []*heldSpace{&s.writes, &s.replay} {
		if f.size == 0 && f.step > 0 && s.store.disk.poll(time.Now()) >= s.replay.step+s.writes.step {
			s.remove(f)
		}
	}
}
