package segment

import (
	"context"
	"slices"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/turns"
)

// readTakesTurns reports whether a range is large and must come from the disk. guess is the answer
// on a file system that does not tell.
func (s *Store) readTakesTurns(file vfs.File, pos, size int64, guess bool) bool {
	if s.turns == nil || size < storage.MinSendfileBytes {
		return false
	}
	// Both ends may be cached only because of the search for the range's batches.
	cached, known := vfs.Cached(file, pos+size*2/3)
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

// uncachedFile is a coldFile whose reads take the consumer's turns.
type uncachedFile records

func (f *uncachedFile) ReadAt(p []byte, pos int64) (int, error) {
	endWait := f.reader.BeginWait(turns.ForDisk)
	step := f.store.turns.Begin(nameOf(f.reader.Tenant()))
	endWait()
	n, err := (*coldFile)(f).ReadAt(p, pos)
	step.End(int64(n))
	return n, err
}

// cleanerFile is a segment that the cleaner reads in the turns of the topic's owner.
type cleanerFile struct {
	vfs.File
	store *Store
	owner tenant.Name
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
