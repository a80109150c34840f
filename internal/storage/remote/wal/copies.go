package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

// MaxCopiesBytes is the size of the largest value of a fast commit.
const MaxCopiesBytes = 64 << 10

// CopiesPrefix returns the prefix of the keys of an incarnation's fast commits.
func CopiesPrefix(incarnation string) string { return "fast/" + incarnation + "/" }

// CopiesKey returns the key of a fast commit whose newest batch is in the given object.
func CopiesKey(incarnation string, object, sequence int64) string {
	return fmt.Sprintf("%s%020d-%020d", CopiesPrefix(incarnation), object, sequence)
}

// DeleteCopies removes the fast commits whose newest batch is in the objects from first to last.
func DeleteCopies(incarnation string, first, last int64) kv.Op {
	end := fmt.Sprintf("%s%020d.", CopiesPrefix(incarnation), last) // '.' follows '-'
	return kv.DeleteRange(CopiesKey(incarnation, first, 0), end)
}

// Copy is a batch of a fast commit.
type Copy struct {
	Log   LogID
	Batch record.Batch
}

// CopiesBuilder builds the value of a fast commit. The zero value is empty.
type CopiesBuilder struct{ value []byte }

// Add appends a copy, unless the value would exceed MaxCopiesBytes.
func (b *CopiesBuilder) Add(c Copy) bool {
	if b.value == nil {
		b.value = []byte{version}
	}
	if len(b.value)+runFields+len(c.Batch)+crc32.Size > MaxCopiesBytes {
		return false
	}
	b.value = append(b.value, c.Log.Topic[:]...)
	b.value = binary.BigEndian.AppendUint32(b.value, uint32(c.Log.Partition))
	b.value = append(b.value, c.Batch...)
	return true
}

// Value returns the result. Nothing may be added afterwards.
func (b *CopiesBuilder) Value() []byte {
	return binary.BigEndian.AppendUint32(b.value, crc32.Checksum(b.value, castagnoli))
}

// DecodeCopies parses the value of a fast commit. The batches alias it. Every error wraps
// ErrCorrupt, also that of an unknown version, because the value holds acknowledged records.
func DecodeCopies(value []byte) ([]Copy, error) {
	end := len(value) - crc32.Size
	if end < 1 || crc32.Checksum(value[:end], castagnoli) != binary.BigEndian.Uint32(value[end:]) {
		return nil, fmt.Errorf("%w: the value is truncated or fails its checksum", ErrCorrupt)
	}
	if value[0] != version {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, versionError(int(value[0])))
	}
	var copies []Copy
	for rest := value[1:end]; len(rest) > 0; {
		if len(rest) < runFields {
			return nil, fmt.Errorf("%w: the value ends inside the ID of a log", ErrCorrupt)
		}
		id := LogID{kafka.TopicID(rest), int32(binary.BigEndian.Uint32(rest[16:]))}
		batch, after, err := record.Next(rest[runFields:])
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		copies = append(copies, Copy{id, batch})
		rest = after
	}
	return copies, nil
}
