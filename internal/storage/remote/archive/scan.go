package archive

import (
	"bufio"
	"fmt"
	"io"
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/limit"
)

const bufferBytes = 128 << 10

// scanner holds the buffers for reading a stream of batches.
type scanner struct {
	*bufio.Reader
	large []byte // for batches above bufferBytes
}

var scanners = limit.FreeList[scanner]{New: func() *scanner {
	return &scanner{Reader: bufio.NewReaderSize(nil, bufferBytes)}
}}

// scanBatches verifies and visits each batch in the first size bytes of r. A batch is
// valid only during the call.
func scanBatches(r io.Reader, size int64, visit func(record.Batch) error) error {
	return scan(r, size, func(s *scanner, header record.Batch) error {
		b, err := s.take(int(header.Size()))
		if err != nil {
			return err
		}
		if err := b.Check(); err != nil {
			return fmt.Errorf("%w: batch at offset %d: %w", ErrCorrupt, b.BaseOffset(), err)
		}
		return visit(b)
	})
}

// scanHeaders is scanBatches for the headers alone, without verification.
func scanHeaders(r io.Reader, size int64, visit func(record.Batch) error) error {
	return scan(r, size, func(s *scanner, header record.Batch) error {
		if err := visit(header); err != nil {
			return err
		}
		_, err := s.Discard(int(header.Size()))
		return err
	})
}

// scan calls consume at the start of each batch.
func scan(r io.Reader, size int64, consume func(s *scanner, header record.Batch) error) error {
	s := scanners.Get()
	defer scanners.Put(s)
	s.Reset(r)
	defer s.Reset(nil)
	for size > 0 {
		header, err := s.Peek(record.HeaderSize)
		if err == nil {
			n := record.Batch(header).Size()
			if n < record.HeaderSize || n > size {
				return fmt.Errorf("%w: a batch has a size of %d bytes, and %d remain", ErrCorrupt, n, size)
			}
			size -= n
			err = consume(s, header)
		}
		if err == io.EOF {
			return fmt.Errorf("%w: %w", ErrCorrupt, record.ErrIncomplete)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// take consumes n bytes, which are valid until the next read.
func (s *scanner) take(n int) (record.Batch, error) {
	if n > bufferBytes {
		s.large = slices.Grow(s.large[:0], n)[:n]
		_, err := io.ReadFull(s, s.large)
		return s.large, err
	}
	b, err := s.Peek(n)
	if err == nil {
		_, err = s.Discard(n)
	}
	return b, err
}
