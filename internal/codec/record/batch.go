package record

import (
	"encoding/binary"
	"hash/crc32"
)

// The layout of a batch of magic 2 (KIP-98).
const (
	HeaderSize  = 61 // bytes before the records
	LogOverhead = 12 // base offset and length, which the length field excludes
	Magic2      = 2
)

// Attribute bits.
const (
	codecMask         = 0x07
	attrAppendTime    = 1 << 3
	attrTransactional = 1 << 4
	attrControl       = 1 << 5
	attrDeleteHorizon = 1 << 6
)

// Batch is one whole record batch of magic 2, as on the wire and on disk. Its
// accessors need only the first HeaderSize bytes.
type Batch []byte

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (b Batch) int32(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) int64(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }

// BaseOffset is the offset of the first record.
func (b Batch) BaseOffset() int64 { return b.int64(0) }

// Size returns the batch size in bytes according to the header. In a corrupt batch it
// may be negative or exceed len(b).
func (b Batch) Size() int64 { return int64(b.int32(8)) + LogOverhead }

// LeaderEpoch is the epoch stamped by the broker.
func (b Batch) LeaderEpoch() int32 { return b.int32(12) }

// Magic is the format's version.
func (b Batch) Magic() int8 { return int8(b[16]) }

// CRC returns the stored CRC-32C, which covers all bytes after it.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[17:]) }

// Attributes returns the raw attribute bits.
func (b Batch) Attributes() int16 { return int16(binary.BigEndian.Uint16(b[21:])) }

// Codec returns the compression codec. Values above Zstd are invalid.
func (b Batch) Codec() Codec { return Codec(b.Attributes() & codecMask) }

// AppendTime reports whether the timestamp type is LogAppendTime, in which case
// MaxTimestamp applies to every record.
func (b Batch) AppendTime() bool { return b.Attributes()&attrAppendTime != 0 }

// Transactional reports whether the batch belongs to a transaction.
func (b Batch) Transactional() bool { return b.Attributes()&attrTransactional != 0 }

// Control reports whether this is a control batch, such as a transaction marker.
func (b Batch) Control() bool { return b.Attributes()&attrControl != 0 }

// LastOffsetDelta is the last record's offset, relative to the first.
func (b Batch) LastOffsetDelta() int32 { return b.int32(23) }

// BaseTimestamp is the base of the records' timestamp deltas, in Unix milliseconds.
func (b Batch) BaseTimestamp() int64 { return b.int64(27) }

// MaxTimestamp is the largest timestamp of the records, in ms.
func (b Batch) MaxTimestamp() int64 { return b.int64(35) }

// ProducerID is -1 when the producer is not idempotent.
func (b Batch) ProducerID() int64 { return b.int64(43) }

// ProducerEpoch is -1 when the producer is not idempotent.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[51:])) }

// BaseSequence is -1 when the producer is not idempotent.
func (b Batch) BaseSequence() int32 { return b.int32(53) }

// Count is the number of records.
func (b Batch) Count() int32 { return b.int32(57) }

// NextOffset is the offset after the last record.
func (b Batch) NextOffset() int64 { return b.BaseOffset() + int64(b.LastOffsetDelta()) + 1 }

// LastSequence is the sequence of the last record; sequences wrap to 0 after
// 2^31-1.
func (b Batch) LastSequence() int32 {
	return int32((int64(b.BaseSequence()) + int64(b.LastOffsetDelta())) & 0x7fffffff)
}

// Sum computes the checksum. It needs the whole batch.
func (b Batch) Sum() uint32 { return crc32.Checksum(b[21:], castagnoli) }

// Stamp sets the base offset and leader epoch, which the checksum does not cover.
func (b Batch) Stamp(base int64, epoch int32) {
	binary.BigEndian.PutUint64(b[0:], uint64(base))
	binary.BigEndian.PutUint32(b[12:], uint32(epoch))
}

// StampAppendTime marks the batch as LogAppendTime at now (Unix milliseconds) and
// updates the checksum.
func (b Batch) StampAppendTime(now int64) {
	binary.BigEndian.PutUint16(b[21:], uint16(b.Attributes())|attrAppendTime)
	binary.BigEndian.PutUint64(b[35:], uint64(now))
	binary.BigEndian.PutUint32(b[17:], b.Sum())
}
