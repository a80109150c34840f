package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"kaasd/internal/storage/object"
)

const formatVersion = 1

// ErrCorrupt means that an object fails its checksum or is malformed.
var ErrCorrupt = errors.New("corrupt data")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// IsDamage reports whether err is due to a missing or corrupt object, as opposed to an
// unavailable store.
func IsDamage(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, object.ErrNotFound)
}

// cursor encodes or decodes fields, so that each format lists them once. Encoding does
// not modify them.
type cursor struct {
	buf       []byte // the output, or the remaining input
	decoding  bool
	malformed bool
}

func encode(fields func(*cursor)) []byte {
	c := cursor{buf: []byte{formatVersion}}
	fields(&c)
	return binary.BigEndian.AppendUint32(c.buf, crc32.Checksum(c.buf, castagnoli))
}

func decode(raw []byte, fields func(*cursor)) error {
	end := len(raw) - crc32.Size
	if end < 1 || binary.BigEndian.Uint32(raw[end:]) != crc32.Checksum(raw[:end], castagnoli) {
		return fmt.Errorf("%w: checksum mismatch", ErrCorrupt)
	}
	if raw[0] != formatVersion {
		return fmt.Errorf("format version %d is not supported: this release reads version %d (upgrade kaasd)", raw[0], formatVersion)
	}
	c := cursor{buf: raw[1:end], decoding: true}
	fields(&c)
	if c.malformed || len(c.buf) > 0 {
		return fmt.Errorf("%w: malformed fields", ErrCorrupt)
	}
	return nil
}

func (c *cursor) numbers(fields ...*int64) {
	for _, field := range fields {
		if !c.decoding {
			c.buf = binary.AppendVarint(c.buf, *field)
		} else if v, n := binary.Varint(c.buf); n > 0 {
			*field = v
			c.buf = c.buf[n:]
		} else {
			c.malformed = true
		}
	}
}

// length encodes n, or decodes a length that the remaining input can hold.
func (c *cursor) length(n int) int {
	v := int64(n)
	c.numbers(&v)
	fits := v >= 0 && v <= int64(len(c.buf))
	if c.decoding && !fits {
		c.malformed = true
		return 0
	}
	return int(v)
}

func (c *cursor) bytes(field *[]byte) {
	n := c.length(len(*field))
	if !c.decoding {
		c.buf = append(c.buf, *field...)
	} else if n > 0 {
		*field = bytes.Clone(c.buf[:n])
		c.buf = c.buf[n:]
	}
}

func elements[S ~[]E, E any](c *cursor, list *S, fields func(*E, *cursor)) {
	n := c.length(len(*list))
	if c.decoding && n > 0 {
		*list = make(S, n)
	}
	for i := range *list {
		fields(&(*list)[i], c)
	}
}
