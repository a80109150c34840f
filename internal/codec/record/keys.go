package record

import (
	"encoding/binary"
	"errors"
	"io"
)

var errKeySize = errors.New("record key exceeds the decompression budget")

// Key is what compaction needs to know about a record.
type Key struct {
	Offset    int64
	Bytes     []byte // nil is null; valid only during the callback
	Tombstone bool   // the value is null
}

// Keys calls visit for each record in order. Values are streamed, and maxWindow is
// as in Limits. visit must not block or decompress another batch.
func (b Batch) Keys(maxWindow int, visit func(Key)) error {
	var visited int32 // scanKeys may restart
	return b.scanKeys(maxWindow, nil, func(s *keyScanner) error {
		for i := range b.Count() {
			if err := s.nextHead(); err != nil {
				return err
			}
			if i == visited {
				visited++
				visit(Key{b.BaseOffset() + s.offsetDelta, s.key, s.tombstone})
			}
			if err := s.copyTail(nil); err != nil {
				return err
			}
		}
		return s.finish()
	})
}

// scanKeys calls use, possibly twice, with a scanner at the first record. w may be nil.
func (b Batch) scanKeys(maxWindow int, w Waiter, use func(*keyScanner) error) error {
	if b.Codec() == None {
		return use(&keyScanner{chunk: b[HeaderSize:]})
	}
	maxWindow = (&Limits{MaxWindow: maxWindow}).maxWindow()
	return withDecoder(w, len(b), maxWindow, func(d *decoder) error {
		d.open(b.Codec(), b[HeaderSize:])
		return use(&keyScanner{more: d, maxHead: maxWindow})
	})
}

// keyScanner parses each record up to the size of its value, and streams the rest.
type keyScanner struct {
	scanner
	maxHead int    // limit on the size of joined
	joined  []byte // the chunks that a record's head spans

	// The current record.
	timeDelta, offsetDelta int64
	key                    []byte
	tombstone              bool
	tail                   int64 // bytes after the timestamp delta
}

// nextHead parses the head of the next record. Call copyTail afterwards.
func (s *keyScanner) nextHead() error {
	if err := s.fill(errTooFew); err != nil {
		return err
	}
	for !s.parseHead() {
		if s.more == nil {
			return errRecordFields
		}
		if len(s.chunk)-s.pos > s.maxHead {
			return errKeySize
		}
		s.joined, s.pos = append(s.joined[:0], s.chunk[s.pos:]...), len(s.chunk)
		if err := s.fill(errRecordFields); err != nil {
			return err
		}
		s.joined = append(s.joined, s.chunk...)
		s.chunk = s.joined
	}
	return nil
}

// parseHead reports whether the chunk holds a valid head, and if so moves to the tail.
func (s *keyScanner) parseHead() bool {
	b := s.chunk
	size, body := varint(b, s.pos, binary.MaxVarintLen32)
	timeDelta, tail := varint(b, skip(b, body, 1), binary.MaxVarintLen64)
	offsetDelta, pos := varint(b, tail, binary.MaxVarintLen32)
	keySize, keyStart := varint(b, pos, binary.MaxVarintLen32)
	keyEnd := skip(b, keyStart, keySize)
	valueSize, pos := varint(b, keyEnd, binary.MaxVarintLen32)
	if pos == badPos || int64(pos-body) > size {
		return false
	}
	s.timeDelta, s.offsetDelta, s.key, s.tombstone = timeDelta, offsetDelta, nil, valueSize < 0
	if keySize >= 0 {
		s.key = b[keyStart:keyEnd]
	}
	s.pos, s.tail = tail, size-int64(tail-body)
	return true
}

// copyTail writes the tail of the current record to w, or skips it if w is nil.
func (s *keyScanner) copyTail(w io.Writer) error {
	for s.tail > 0 {
		if err := s.fill(errRecordSize); err != nil {
			return err
		}
		n := int(min(s.tail, int64(len(s.chunk)-s.pos)))
		if w != nil {
			if _, err := w.Write(s.chunk[s.pos : s.pos+n]); err != nil {
				return err
			}
		}
		s.pos, s.tail = s.pos+n, s.tail-int64(n)
	}
	return nil
}
