package record

import (
	"encoding/binary"
	"slices"
)

// Builder encodes records into a batch, as a producer does.
type Builder struct {
	codec         Codec
	attributes    uint16 // other than the codec
	raw           []byte // encoded records
	body          []byte // scratch space for one record
	count         int32
	skipped       int32 // offsets without a record
	base, largest int64 // first and largest timestamp
	id            int64
	epoch         int16
	sequence      int32
}

// NewBuilder starts a batch with the given codec and no producer ID.
func NewBuilder(c Codec) *Builder {
	return &Builder{codec: c, id: -1, epoch: -1, sequence: -1}
}

// Reset starts another batch like NewBuilder, and keeps the buffers.
func (b *Builder) Reset(c Codec) {
	raw, body := b.raw[:0], b.body
	*b = *NewBuilder(c)
	b.raw, b.body = raw, body
}

// Len returns the bytes of the records so far, before compression.
func (b *Builder) Len() int { return len(b.raw) }

// Producer sets the idempotent producer fields (KIP-98).
func (b *Builder) Producer(id int64, epoch int16, sequence int32) *Builder {
	b.id, b.epoch, b.sequence = id, epoch, sequence
	return b
}

// Transactional marks the batch as part of a transaction.
func (b *Builder) Transactional() *Builder {
	b.attributes |= attrTransactional
	return b
}

// Add appends a record with a timestamp in ms; a nil key or value is null.
func (b *Builder) Add(ts int64, key, value []byte, headers ...Header) *Builder {
	return b.add(ts, key, value, headers, encodedHeaders{})
}

// encodedHeaders are headers as a record stores them.
type encodedHeaders struct {
	count int
	bytes []byte
}

func (b *Builder) add(ts int64, key, value []byte, headers []Header, more encodedHeaders) *Builder {
	if b.count == 0 {
		b.base, b.largest = ts, ts
	}
	b.largest = max(b.largest, ts)
	body := append(b.body[:0], 0) // attributes
	body = binary.AppendVarint(body, ts-b.base)
	body = binary.AppendVarint(body, int64(b.count+b.skipped))
	body = appendField(body, key)
	body = appendField(body, value)
	body = binary.AppendVarint(body, int64(len(headers)+more.count))
	for _, h := range headers {
		body = binary.AppendVarint(body, int64(len(h.Key)))
		body = append(body, h.Key...)
		body = appendField(body, h.Value)
	}
	body = append(body, more.bytes...)
	b.raw = binary.AppendVarint(slices.Grow(b.raw, len(body)+binary.MaxVarintLen32), int64(len(body)))
	b.raw = append(b.raw, body...)
	b.body = body
	b.count++
	return b
}

// Skip leaves the next offsets without records. The batch must not span more than MaxSpan.
func (b *Builder) Skip(offsets int32) *Builder {
	b.skipped += offsets
	return b
}

func appendField(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(field))), field...)
}

// Batch returns the records added so far as a new batch at base offset 0.
func (b *Builder) Batch() Batch { return b.BatchIn(make([]byte, 0, HeaderSize+len(b.raw))) }

// BatchIn is like Batch, but overwrites buf if the batch fits into its capacity.
func (b *Builder) BatchIn(buf []byte) Batch {
	header := append(buf[:0], make([]byte, HeaderSize)...)
	batch := Batch(compress(header, b.codec, b.raw))
	batch[16] = Magic2
	binary.BigEndian.PutUint32(batch[12:], 0xffffffff) // no leader epoch yet
	binary.BigEndian.PutUint16(batch[21:], uint16(b.codec)|b.attributes)
	binary.BigEndian.PutUint32(batch[23:], uint32(b.count+b.skipped-1))
	binary.BigEndian.PutUint64(batch[27:], uint64(b.base))
	binary.BigEndian.PutUint64(batch[35:], uint64(b.largest))
	binary.BigEndian.PutUint64(batch[43:], uint64(b.id))
	binary.BigEndian.PutUint16(batch[51:], uint16(b.epoch))
	binary.BigEndian.PutUint32(batch[53:], uint32(b.sequence))
	binary.BigEndian.PutUint32(batch[57:], uint32(b.count))
	batch.seal()
	return batch
}

// Placeholder returns a batch that spans the given number of offsets but has no records,
// like one that compaction has emptied.
func Placeholder(offsets int32) Batch {
	b := NewBuilder(None)
	b.base, b.largest = noTimestamp, noTimestamp
	return b.Skip(offsets).Batch()
}

// seal updates the length and checksum fields.
func (b Batch) seal() {
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-LogOverhead))
	binary.BigEndian.PutUint32(b[17:], b.Sum())
}
