package segment

import (
	"cmp"
	"errors"
	"math"
	"path"
	"time"

	"kaasd/internal/storage/vfs"
)

// These files are in the WAL's directory.
const (
	spareFile         = "spare"
	obsoleteSpareFile = "spare-writes" // of 0.14.0
)

const (
	// spareStep is how much the spare file grows at once. Each step takes a sync.
	spareStep = 8 << 20

	// spareMarginPart is the part of a step that stays for the metadata, so that a topic can be deleted.
	spareMarginPart = 8
)

// spare holds disk space against another program that fills the volume. It is for the metadata, and for a replay
// after a power failure, which takes the unsynced blocks and directories. It is safe for concurrent use.
//
// No record depends on it, because freed blocks belong to nobody. A busy program takes them first, ext4 refills its
// reserve for root with them, and ZFS holds none at all.
//
// The file has blocks but no size, so a copy of the data directory does not grow by it.
type spare struct {
	store       *Store
	name        string
	step, limit int64 // bytes; 0 without a WAL

	mu   orderedMutex
	size int64 // what this process knows to be held durably
}

// plan sizes the file for a WAL.
func (s *spare) plan(walBytes int64) {
	s.name = path.Join(walDir(s.store.o.Dir), spareFile)
	s.step, s.limit = min(spareStep, walBytes), 2*walBytes
	if obsolete := path.Join(path.Dir(s.name), obsoleteSpareFile); vfs.Exists(s.store.o.FS, obsolete) {
		s.store.removeTempFile(obsolete)
	}
}

// hold makes the file hold that many bytes and the margin, in whole steps up to the limit.
func (s *spare) hold(bytes int64) error {
	if s.step == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	size := min((bytes+s.step/spareMarginPart)/s.step*s.step+s.step, s.limit)
	if size <= s.size {
		return nil
	}
	reserve := noReserve
	if size == s.step { // a volume that has reached its reserve is the most likely to fill
		reserve = halfReserve
	}
	if err := s.store.disk.allocate(size-s.size, time.Now(), reserve); err != nil {
		return err
	}
	err := s.allocate(size)
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	s.size = math.MaxInt64
	s.store.log.Info("the file system cannot hold space for a recovery, so a start after a power failure needs free space")
	return nil
}

// allocate makes the file hold size bytes. The caller holds mu.
func (s *spare) allocate(size int64) error {
	file, err := s.store.o.FS.OpenWrite(s.name)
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
		err = s.store.o.FS.SyncDir(path.Dir(s.name))
	}
	if err == nil {
		s.size = size
	}
	return err
}

// remove reports whether there was a file. The caller holds mu, or is starting the store.
func (s *spare) remove() bool {
	s.size = 0
	return s.step > 0 && s.store.o.FS.Remove(s.name) == nil
}

// takeBack makes a removed file hold nearly that many bytes, or as many as the disk has left. The caller holds mu, or
// is starting the store.
func (s *spare) takeBack(bytes int64) {
	for full := true; full && bytes > vfs.BlockSize; {
		bytes -= max(bytes/16, vfs.BlockSize)
		full = errors.Is(s.allocate(bytes), vfs.ErrFull)
	}
}

// lend repeats a write of the metadata for which the disk has no space, with the file's.
func (s *spare) lend(write func() error) error {
	err := write()
	if !errors.Is(err, vfs.ErrFull) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := cmp.Or(s.size, s.step) // the file may be that of an earlier run
	if !s.remove() {
		return err
	}
	defer s.takeBack(min(held, s.limit))
	return write()
}

// renew creates the file again if it is missing or has given up space, as soon as the disk allows.
func (s *spare) renew() {
	s.mu.Lock()
	if !vfs.Exists(s.store.o.FS, s.name) {
		s.size = 0
	}
	s.mu.Unlock()
	_ = s.hold(0) // a full disk has its own warning
}

// start gives the file its first step. It returns what an earlier run has added, unless the disk is too full to get
// that step back. removed says that the recovery has had the file's space.
func (s *spare) start(removed bool) {
	if s.size == 0 && s.store.disk.poll(time.Now()) >= s.step {
		s.remove()
	}
	s.renew()
	if removed && s.size == 0 { // the metadata needs only a part, and the logs may need the rest
		s.takeBack(s.step / 2)
	}
}
