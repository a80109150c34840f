package segment

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
)

// Read sizes of a scanner. The first read is small because it is often the only one.
// So is a read after a large batch, which would find few headers.
const (
	scanBufferSize = 16 << 10
	firstReadSize  = 512
)

// errUnreadable marks an I/O error, as opposed to corrupt data.
var errUnreadable = errors.New("read failed")

var scanBuffers = sync.Pool{New: func() any { return new([scanBufferSize]byte) }}

// scanner reads the batch headers of a segment through a buffer.
type scanner struct {
	file vfs.File
	end  int64 // file position at which to stop
	buf  []byte
	at   int64 // file position of buf
	n    int   // bytes in buf

	large record.Batch // reused for batches that are not in buf
}

func newScanner(file vfs.File, end int64) *scanner {
	return &scanner{file: file, end: end, buf: scanBuffers.Get().(*[scanBufferSize]byte)[:]}
}

// close recycles the buffer of newScanner.
func (w *scanner) close() { scanBuffers.Put((*[scanBufferSize]byte)(w.buf)) }

// header returns the header of the batch at pos, valid until the next call. It returns
// io.EOF at the end and errUnreadable on I/O errors. Any other error means that the data
// is corrupt.
func (w *scanner) header(pos int64) (record.Batch, error) {
	if pos >= w.end {
		return nil, io.EOF
	}
	if w.end-pos < record.HeaderSize {
		return nil, fmt.Errorf("only %d bytes remain for a batch header: %w", w.end-pos, record.ErrIncomplete)
	}
	if pos < w.at || pos+record.HeaderSize > w.at+int64(w.n) {
		if err := w.fill(pos); err != nil {
			return nil, err
		}
	}
	b := record.Batch(w.buf[pos-w.at:][:record.HeaderSize])
	return b, w.validate(b, pos)
}

func (w *scanner) validate(b record.Batch, pos int64) error {
	switch size := b.Size(); {
	case size < record.HeaderSize:
		return fmt.Errorf("length %d is too small for a batch", size-record.LogOverhead)
	case b.Magic() != record.Magic2:
		return fmt.Errorf("magic is %d, not %d", b.Magic(), record.Magic2)
	case size > w.end-pos:
		return fmt.Errorf("batch needs %d bytes but only %d remain: %w", size, w.end-pos, record.ErrIncomplete)
	}
	return nil
}

func (w *scanner) fill(pos int64) error {
	size := int64(len(w.buf))
	if skipped := pos - w.at - int64(w.n); w.n == 0 || skipped > size/2 {
		size = firstReadSize
	}
	n, err := readFull(w.file, w.buf[:min(size, w.end-pos)], pos)
	w.at, w.n = pos, n
	if n >= record.HeaderSize {
		return nil
	}
	return fmt.Errorf("%w: at byte %d: %w", errUnreadable, pos, err)
}

// readFull is io.ReadFull at a file position.
func readFull(file vfs.File, p []byte, pos int64) (int, error) {
	n, err := file.ReadAt(p, pos)
	if n == len(p) {
		return n, nil
	}
	if err == io.EOF || err == nil {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// readBatch reads the batch that header describes, reusing scratch if it is large
// enough.
func readBatch(file vfs.File, header record.Batch, pos int64, scratch []byte) (record.Batch, error) {
	size := int(header.Size())
	if cap(scratch) < size {
		scratch = make([]byte, size)
	}
	b := scratch[:size]
	if _, err := readFull(file, b, pos); err != nil {
		return nil, fmt.Errorf("%w: at byte %d: %w", errUnreadable, pos, err)
	}
	return b, nil
}

// headers yields the batch headers of a segment, and control batches whole.
// Each is valid until the next. It stops after the first error.
func (s *segment) headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		file, err := s.acquire()
		if err != nil {
			yield(nil, err)
			return
		}
		defer s.release()
		w := newScanner(file, s.size.Load())
		defer w.close()
		for pos := int64(0); pos < w.end; {
			b, err := w.header(pos)
			if err == nil && b.Control() {
				b, err = w.batch(b, pos)
			}
			if !yield(b, err) || err != nil {
				return
			}
			pos += b.Size()
		}
	}
}

// batch reads and checks the whole batch whose header was just read at pos. It is
// valid until the next call on w.
func (w *scanner) batch(header record.Batch, pos int64) (b record.Batch, err error) {
	if end := pos - w.at + header.Size(); end <= int64(w.n) {
		b = w.buf[pos-w.at : end]
		return b, b.Check()
	}
	if w.large, err = readBatch(w.file, header, pos, w.large); err != nil {
		return nil, err
	}
	return w.large, w.large.Check()
}

// firstTimestamp returns the MaxTimestamp of the first batch, or -1.
func (s *segment) firstTimestamp() int64 {
	for b, err := range s.headers() {
		if err == nil {
			return b.MaxTimestamp()
		}
	}
	return -1
}

// scanEnd returns the offset after the last readable batch.
func (s *segment) scanEnd() int64 {
	end := s.base
	for b, err := range s.headers() {
		if err == nil {
			end = b.NextOffset()
		}
	}
	return end
}
