package segment

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// contentionTime is how long fetches take turns after a write has waited for the disk. At other times
// they keep sendfile and the kernel's readahead, which are faster.
const contentionTime = 30 * time.Second

// slowCommit is about what a commit takes beside fetches in turns. A faster one has nothing to gain.
const slowCommit = 30 * time.Millisecond

// noteContention is called for a slow commit of a topic, a producer that is held back, and a slow periodic commit.
func (s *Store) noteContention() { s.contended.Store(new(time.Now())) }

func (s *Store) isContended() bool {
	at := s.contended.Load()
	return at != nil && time.Since(*at) < contentionTime
}

// readTakesTurns reports whether a range is large and must come from the disk. guess is the answer
// on a file system that does not tell.
func (s *Store) readTakesTurns(file vfs.File, pos, size int64, guess bool) bool {
	if s.turns == nil || size < storage.MinSendfileBytes {
		return false
	}
	// Both ends may be cached only because of the search for the range's batches.
	cached, known := vfs.PageCacheOf(file).Cached(pos + size*2/3)
	if !known {
		return guess
	}
	return !cached
}

// coldFile bounds the threads that block on the disk. It rules out sendfile, which does
// not reveal whether it waits for the disk or the client.
type coldFile records

func (f *coldFile) ReadAt(p []byte, pos int64) (int, error) {
	_ = f.store.cold.Acquire(context.Background(), 1) // fails only on cancellation
	defer f.store.cold.Release(1)
	return f.file.ReadAt(p, pos)
}

// uncachedFile is a range that is read in order, and that the consumer's turns bring into the cache. The
// kernel's readahead would let each connection add to the disk's queue without a turn.
type uncachedFile struct {
	*coldFile
	loaded int64 // file position
}

func (f *uncachedFile) ReadAt(p []byte, pos int64) (int, error) {
	for f.loaded < pos+int64(len(p)) {
		f.loadStep()
	}
	return f.coldFile.ReadAt(p, pos)
}

func (f *uncachedFile) loadStep() {
	endWait := f.reader.BeginWait(turns.ForDisk)
	step := f.store.turns.Begin(f.reader.Tenant().Whole())
	endWait()
	speed := f.store.turns.Speed()
	size := speed.Step
	if step.Alone { // a connection has one step at a time, which must then fill the disk
		size *= int64(speed.Depth)
	}
	size = stepAt(f.loaded, f.pos+f.size, size)
	vfs.PageCacheOf(f.file.File).Prefetch(f.loaded, size)
	// This waits for the disk. The very end may have been cached before, and ReadAt reports any error.
	_, _ = f.coldFile.ReadAt(make([]byte, 1), f.loaded+size*7/8)
	step.End(size)
	f.loaded += size
}

// cleanerFile is a segment that the cleaner reads in the turns of the topic's owner.
type cleanerFile struct {
	vfs.File
	store *Store
	owner turns.Tenant
}

func (f cleanerFile) ReadAt(p []byte, pos int64) (read int, err error) {
	if !f.store.readTakesTurns(f.File, pos, int64(len(p)), true) {
		return f.File.ReadAt(p, pos)
	}
	for part := range slices.Chunk(p, int(f.store.turns.Speed().Step)) {
		step := f.store.turns.Begin(f.owner)
		n, err := f.File.ReadAt(part, pos+int64(read))
		step.End(int64(n))
		read += n
		if err != nil {
			return read, err
		}
	}
	return read, nil
}
