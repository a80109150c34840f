package record

import (
	"encoding/binary"
	"errors"
	"math"
)

// These errors are preallocated so that parsing never allocates.
var (
	errRecordSize   = errors.New("record length is invalid or exceeds the batch")
	errRecordFields = errors.New("record fields do not match the record length")
	errHeaders      = errors.New("record headers do not match the record length")
	errTooFew       = errors.New("batch has fewer records than its record count")
	errTooMany      = errors.New("batch has data after its last record")
)

// recordInfo is the part of a record that validation and time lookups need.
type recordInfo struct {
	timeDelta   int64
	offsetDelta int64
	hasKey      bool
}

// badPos is the position after a malformed field. It is beyond every slice, so
// later reads fail too and the caller checks only once.
const badPos = math.MaxInt

// parseRecord checks the structure of the first record in b and returns its
// encoded size. It returns errRecordSize if b ends before the record does.
func parseRecord(b []byte, info *recordInfo) (int, error) {
	size, pos := varint(b, 0, binary.MaxVarintLen32)
	if pos == badPos || uint64(size) > uint64(len(b)-pos) {
		return 0, errRecordSize
	}
	b = b[:pos+int(size)]
	info.timeDelta, pos = varint(b, pos+1, binary.MaxVarintLen64) // skips the unused attributes
	info.offsetDelta, pos = varint(b, pos, binary.MaxVarintLen32)
	size, pos = varint(b, pos, binary.MaxVarintLen32)
	info.hasKey = size >= 0
	size, pos = varint(b, skip(b, pos, size), binary.MaxVarintLen32)
	headers, pos := varint(b, skip(b, pos, size), binary.MaxVarintLen32)
	if pos == badPos {
		return 0, errRecordFields
	}
	for ; headers > 0 && pos != badPos; headers-- {
		if size, pos = varint(b, pos, binary.MaxVarintLen32); size < 0 {
			return 0, errHeaders // a header key cannot be null
		}
		size, pos = varint(b, skip(b, pos, size), binary.MaxVarintLen32)
		pos = skip(b, pos, size)
	}
	if headers < 0 || pos != len(b) {
		return 0, errHeaders
	}
	return pos, nil
}

// varint decodes the zigzag varint at pos and returns the position after it.
// Like Kafka's Java client, it rejects encodings longer than maxLen bytes. It
// must stay small enough to be inlined.
func varint(b []byte, pos, maxLen int) (value int64, next int) {
	var x uint64
	for shift := 0; uint(pos) < uint(len(b)) && shift < 7*maxLen; shift += 7 {
		c := b[pos]
		pos++
		x |= uint64(c&0x7f) << (shift & 63)
		if c < 0x80 {
			return int64(x>>1) ^ -int64(x&1), pos
		}
	}
	return 0, badPos
}

// skip returns the position after a field of the given size; -1 is null.
func skip(b []byte, pos int, size int64) int {
	switch {
	case size == -1:
		return pos
	case size < 0 || size > int64(len(b)-pos):
		return badPos
	}
	return pos + int(size)
}
