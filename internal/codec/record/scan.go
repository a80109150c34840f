package record

import (
	"encoding/binary"
	"io"
)

// scanner iterates over the records of a batch without retaining them. It
// parses a record in place when the current chunk contains all of it, and
// field by field otherwise, so memory use does not depend on record size.
type scanner struct {
	chunk []byte
	pos   int      // in chunk
	more  *decoder // source of further chunks; nil for an uncompressed batch

	// State of a record that spans chunks.
	left int64 // unread bytes
	err  error // first error
}

// next reads a record that the batch's record count promises.
func (s *scanner) next(info *recordInfo) error {
	if s.pos == len(s.chunk) {
		if err := s.fill(errTooFew); err != nil {
			return err
		}
	}
	n, err := parseRecord(s.chunk[s.pos:], info)
	if err != nil && err == errRecordSize && s.more != nil {
		return s.nextSpanning(info)
	}
	s.pos += n
	return err
}

// finish checks that no data follows the last record. Reading to the end also
// verifies the codec's own checksum.
func (s *scanner) finish() error {
	switch err := s.fill(io.EOF); err {
	case io.EOF:
		return nil
	case nil:
		return errTooMany
	default:
		return err
	}
}

// fill makes at least one byte available. At the end of the data it returns
// atEOF.
func (s *scanner) fill(atEOF error) error {
	if s.pos < len(s.chunk) {
		return nil
	}
	if s.more == nil {
		return atEOF
	}
	chunk, err := s.more.next()
	if err == io.EOF {
		return atEOF
	}
	s.chunk, s.pos = chunk, 0
	return err
}

// nextSpanning is parseRecord for a record that continues in later chunks.
func (s *scanner) nextSpanning(info *recordInfo) error {
	s.left, s.err = binary.MaxVarintLen32, nil
	s.left = s.varint(binary.MaxVarintLen32)
	switch {
	case s.left > maxDecompressed:
		s.fail(&decompressError{errTooLarge})
	case s.left < 0:
		s.fail(errRecordSize)
	}
	s.discard(1) // unused attributes
	info.timeDelta = s.varint(binary.MaxVarintLen64)
	info.offsetDelta = s.varint(binary.MaxVarintLen32)
	info.hasKey = s.skipField()
	s.skipField()
	headers := s.varint(binary.MaxVarintLen32)
	for ; headers > 0 && s.err == nil; headers-- {
		if !s.skipField() {
			s.fail(errHeaders)
		}
		s.skipField()
	}
	if headers < 0 || s.left > 0 {
		s.fail(errHeaders)
	}
	return s.err
}

// skipField skips a length-prefixed field and reports whether it is non-null.
func (s *scanner) skipField() bool {
	size := s.varint(binary.MaxVarintLen32)
	return size != -1 && s.discard(size)
}

func (s *scanner) varint(maxLen int) int64 {
	var buf [binary.MaxVarintLen64]byte
	for i := 0; i < maxLen && s.discard(1); i++ {
		if buf[i] = s.chunk[s.pos-1]; buf[i] < 0x80 {
			x, _ := varint(buf[:], 0, maxLen)
			return x
		}
	}
	s.fail(errRecordFields)
	return 0
}

// discard skips n bytes of the record and reports whether it succeeded.
func (s *scanner) discard(n int64) bool {
	if n < 0 || n > s.left {
		s.fail(errRecordFields)
	}
	for n > 0 && s.err == nil {
		s.err = s.fill(errRecordSize)
		step := min(n, int64(len(s.chunk)-s.pos))
		s.pos += int(step)
		s.left -= step
		n -= step
	}
	return s.err == nil
}

func (s *scanner) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}
