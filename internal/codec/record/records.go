package record

import (
	"encoding/binary"
	"fmt"
	"iter"
)

// Record is one record of a batch.
type Record struct {
	Offset    int64
	Timestamp int64  // Unix milliseconds; the append time in a LogAppendTime batch
	Key       []byte // nil is null
	Value     []byte // nil is null
	Headers   []Header
}

// Header is one header of a record.
type Header struct {
	Key   string
	Value []byte // nil is null
}

// Time is the offset and timestamp of a record.
type Time struct {
	Offset    int64
	Timestamp int64 // as in Record
}

// Records iterates over the records and stops after the first error. Keys and
// values alias the batch or, if it is compressed, a decompressed copy of it.
func (b Batch) Records() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		raw, err := b.decompressed()
		if err != nil {
			yield(Record{}, err)
			return
		}
		s, info := scanner{chunk: raw}, recordInfo{}
		for range b.Count() {
			start := s.pos
			if err := s.next(&info); err != nil {
				yield(Record{}, err)
				return
			}
			t := b.timeOf(&info)
			key, value, headers := contents(raw[start:s.pos])
			if !yield(Record{t.Offset, t.Timestamp, key, value, headers}, nil) {
				return
			}
		}
		if err := s.finish(); err != nil {
			yield(Record{}, err)
		}
	}
}

// Times is like Records, but yields only offsets and timestamps and does not
// hold the decompressed batch in memory. The loop body runs while a decoder is
// reserved, so it must not block or decompress another batch.
func (b Batch) Times() iter.Seq2[Time, error] {
	return func(yield func(Time, error) bool) {
		var yielded int32 // withDecoder may restart the scan
		scan := func(s scanner) error {
			var info recordInfo
			for i := range b.Count() {
				if err := s.next(&info); err != nil {
					return err
				}
				if i < yielded {
					continue
				}
				if yielded++; !yield(b.timeOf(&info), nil) {
					return nil
				}
			}
			return s.finish()
		}
		var err error
		switch {
		case len(b) < HeaderSize:
			err = ErrIncomplete
		case b.Codec() == None:
			err = scan(scanner{chunk: b[HeaderSize:]})
		default:
			err = withDecoder(nil, len(b), maxDecompressed, func(d *decoder) error {
				d.open(b.Codec(), b[HeaderSize:])
				return scan(scanner{more: d})
			})
		}
		if err != nil {
			yield(Time{}, err)
		}
	}
}

// decompressed returns the encoded records of the batch.
func (b Batch) decompressed() ([]byte, error) {
	if len(b) < HeaderSize {
		return nil, ErrIncomplete
	}
	if b.Codec() == None {
		return b[HeaderSize:], nil
	}
	raw, err := Decompress(b.Codec(), b[HeaderSize:], maxDecompressed)
	if err != nil {
		return nil, fmt.Errorf("decompress batch at offset %d: %w", b.BaseOffset(), err)
	}
	return raw, nil
}

func (b Batch) timeOf(info *recordInfo) Time {
	t := Time{Offset: b.BaseOffset() + info.offsetDelta, Timestamp: b.BaseTimestamp() + info.timeDelta}
	if b.AppendTime() {
		t.Timestamp = b.MaxTimestamp()
	}
	return t
}

// contents decodes a record that parseRecord has accepted.
func contents(b []byte) (key, value []byte, headers []Header) {
	key, value, pos := keyAndValue(b)
	count, pos := varint(b, pos, binary.MaxVarintLen32)
	if count > 0 {
		headers = make([]Header, count)
	}
	for i := range headers {
		name, next := field(b, pos)
		headers[i].Key = string(name)
		headers[i].Value, pos = field(b, next)
	}
	return key, value, headers
}

// keyAndValue is contents that returns where the headers begin.
func keyAndValue(b []byte) (key, value []byte, next int) {
	_, pos := varint(b, 0, binary.MaxVarintLen32)    // length
	_, pos = varint(b, pos+1, binary.MaxVarintLen64) // attributes, timestamp delta
	_, pos = varint(b, pos, binary.MaxVarintLen32)   // offset delta
	key, pos = field(b, pos)
	value, pos = field(b, pos)
	return key, value, pos
}

func field(b []byte, pos int) (value []byte, next int) {
	size, pos := varint(b, pos, binary.MaxVarintLen32)
	if size < 0 {
		return nil, pos
	}
	next = pos + int(size)
	return b[pos:next:next], next
}
