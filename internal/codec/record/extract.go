package record

import (
	"bytes"
	"encoding/binary"
)

// Raw is a valid, encoded record outside its batch. Only its key, value and headers have a meaning.
type Raw []byte

// Extract calls want for each record in order, and passes a copy of each wanted one to visit.
// The others are streamed, so a batch that decompresses to many megabytes takes no more memory.
// maxWindow and w are as in Limits. The callbacks must not block or decompress another batch,
// and want may be asked twice about a record.
func (b Batch) Extract(maxWindow int, w Waiter, want func(offset, size int64) bool, visit func(int64, Raw)) error {
	var visited int32 // scanKeys may restart
	return b.scanKeys(maxWindow, w, func(s *keyScanner) error {
		for i := range b.Count() {
			if err := s.nextHead(); err != nil {
				return err
			}
			offset := b.BaseOffset() + s.offsetDelta
			if i < visited || !want(offset, s.tail) {
				if err := s.copyTail(nil); err != nil {
					return err
				}
				continue
			}
			raw, err := s.raw()
			if err != nil {
				return err
			}
			visit(offset, raw)
			visited = i + 1
		}
		return s.finish()
	})
}

// raw is copyTail that returns the current record.
func (s *keyScanner) raw() (Raw, error) {
	const head = 2 // the attributes and a timestamp delta of 0
	size := binary.AppendVarint(make([]byte, 0, binary.MaxVarintLen32+head+s.tail), head+s.tail)
	out := bytes.NewBuffer(append(size, 0, 0))
	if err := s.copyTail(out); err != nil {
		return nil, err
	}
	// With log.validate.records=false, nothing has checked a compressed record yet.
	_, err := parseRecord(out.Bytes(), new(recordInfo))
	return out.Bytes(), err
}

// AddCopy appends a record with the key and value of r. Its headers are first, and then those of r
// that do not begin with omitPrefix.
func (b *Builder) AddCopy(ts int64, r Raw, first []Header, omitPrefix string) *Builder {
	key, value, pos := keyAndValue(r)
	count, pos := varint(r, pos, binary.MaxVarintLen32)
	// The headers stay encoded, because a Header takes 20 times the bytes of an empty one.
	var kept encodedHeaders
	for range count {
		name, next := field(r, pos)
		_, next = field(r, next)
		if !bytes.HasPrefix(name, []byte(omitPrefix)) {
			kept.count++
			kept.bytes = append(kept.bytes, r[pos:next]...)
		}
		pos = next
	}
	return b.add(ts, key, value, first, kept)
}
