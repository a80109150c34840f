package segment

import (
	"io"
	"math/bits"
	"sync"
	"time"

	"kaasd/internal/storage/vfs"
)

// A buffer's capacity is a power of two from minBufferBytes to maxCopyBytes. Only a replay can exceed that.
const minBufferBytes = 512

// chunk is the memory of a writeBuffer.
type chunk struct{ data []byte }

// chunks holds the unused chunks by the bit length of their capacity.
var chunks [bits.UintSize]sync.Pool

func newChunk(size int) *chunk {
	if c, ok := chunks[bits.Len(uint(size))].Get().(*chunk); ok {
		return c
	}
	return &chunk{make([]byte, 0, size)}
}

// writeBuffer holds the newest batches of an active segment. A commit copies them from here into the WAL, and
// consumers at the end of the log read them from here. Its last bytes may not be in the file yet.
//
//	file    |--------------------------|
//	buffer              |---------------------------|
//	                  start            | unwritten  |
//
// Its content changes only under Log.mu, so the holder of that lock reads it without mu. Others take mu,
// which is never held during I/O. A read thus never waits for a write that the disk blocks.
type writeBuffer struct {
	log *Log

	mu         sync.Mutex
	chunk      *chunk    // nil while it is empty
	start      int64     // position in the segment
	unwritten  int       // bytes
	appendedAt time.Time // of the last batch, unless that was written at once
}

func (b *writeBuffer) bytes() []byte {
	if b == nil || b.chunk == nil {
		return nil
	}
	return b.chunk.data
}

// add appends a batch that belongs at pos, and reports whether it has found memory for it.
// The caller holds Log.mu.
func (b *writeBuffer) add(batch []byte, pos int64, isWritten bool) bool {
	old := b.bytes()
	var grown *chunk
	if size := len(old) + len(batch); size > cap(old) {
		capacity := max(1<<bits.Len(uint(size-1)), minBufferBytes)
		if !b.log.store.bufferBudget.grow(b, cap(old), capacity) {
			return false
		}
		grown = newChunk(capacity)
		grown.data = append(grown.data, old...)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(old) == 0 {
		b.start = pos
	}
	if grown != nil {
		b.recycle()
		b.chunk = grown
	}
	b.chunk.data = append(b.chunk.data, batch...)
	if !isWritten {
		b.unwritten += len(batch)
		b.appendedAt = time.Now()
	}
	return true
}

// recycle gives up the chunk. The caller holds mu.
func (b *writeBuffer) recycle() {
	if c := b.chunk; c != nil {
		c.data = c.data[:0]
		chunks[bits.Len(uint(cap(c.data)))].Put(c)
		b.chunk = nil
	}
}

// markWritten notes that the file has all batches, and drops those before keepFrom. The caller holds Log.mu.
func (b *writeBuffer) markWritten(keepFrom int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unwritten = 0
	if data := b.bytes(); len(data) > 0 && keepFrom > b.start {
		n := min(keepFrom-b.start, int64(len(data)))
		b.chunk.data = data[:copy(data, data[n:])]
		b.start += n
	}
}

// free drops all batches, and returns the memory to the budget.
func (b *writeBuffer) free() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.chunk != nil {
		b.log.store.bufferBudget.remove(b, cap(b.chunk.data))
		b.recycle()
		b.unwritten = 0
	}
}

// readEnd copies the end of the range at pos into the end of p, as far as the buffer has it. It returns the
// length of the start of p, which must come from the file.
func (b *writeBuffer) readEnd(p []byte, pos int64) (inFile int, err error) {
	if b == nil {
		return len(p), nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	data, end := b.bytes(), pos+int64(len(p))
	switch {
	case len(data) == 0 || end <= b.start:
		return len(p), nil
	case end > b.start+int64(len(data)): // every reader stays within the segment's size
		return 0, io.ErrUnexpectedEOF
	}
	inFile = int(max(b.start-pos, 0))
	copy(p[inFile:], data[max(pos-b.start, 0):])
	return inFile, nil
}

// segmentFile is the open file of a segment. Its ReadAt also sees the batches that are only in the write buffer.
type segmentFile struct {
	vfs.File
	seg *segment
}

// ReadAt implements io.ReaderAt.
func (f *segmentFile) ReadAt(p []byte, pos int64) (int, error) {
	inFile, err := f.seg.buffer.Load().readEnd(p, pos)
	if err != nil {
		return 0, err
	}
	if inFile > 0 {
		if n, err := f.File.ReadAt(p[:inFile], pos); n < inFile || inFile == len(p) {
			return n, err
		}
	}
	return len(p), nil
}

// fileSize returns the bytes of whole batches that have been written to the segment's file.
func (s *segment) fileSize() int64 {
	// An append adds to the buffer before it adds to the size.
	size, b := s.size.Load(), s.buffer.Load()
	if b == nil {
		return size
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unwritten > 0 {
		return b.start + int64(len(b.bytes())-b.unwritten)
	}
	return size
}

// lastBuffered returns the time of the last append if that was not written at once, and otherwise the zero time.
func (s *segment) lastBuffered() time.Time {
	b := s.buffer.Load()
	if b == nil {
		return time.Time{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.appendedAt
}
