package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// Decode parses a body into m, which must be zero or freshly Reset. It allocates at most
// budget bytes. Records and byte arrays alias body and do not count against the budget.
// Trailing bytes are ignored.
func Decode(body []byte, version int16, flexible bool, m Message, budget int) error {
	c := newCursor(decoding, version, flexible)
	defer c.free()
	c.buf, c.budget = body, budget
	walk(c, m)
	return c.failure()
}

// Encode appends the body of m, without size prefix or header. It does not support
// Records.Source.
func Encode(to []byte, version int16, flexible bool, m Message) ([]byte, error) {
	c := newCursor(encoding, version, flexible)
	defer c.free()
	c.buf = to
	walk(c, m)
	if len(c.parts) > 0 {
		return nil, errors.New("encode body: streamed records are not supported")
	}
	return c.buf, c.failure()
}

// EncodeResponse encodes a response frame. headerFlexible is false for ApiVersions,
// whose header never has tags. The frame takes ownership of the record sources in m; on
// error they are released immediately.
func EncodeResponse(correlationID int32, version int16, flexible, headerFlexible bool, m Message) (*Frame, error) {
	return encodeFrame(response{ResponseHeader{correlationID}, headerFlexible, version, flexible, m}, 0)
}

// EncodeResponseChunked is EncodeResponse for a potentially large response without
// record sources. A response above 256 KiB is encoded as the frame is written, about 64
// KiB at a time. m must not change until the frame is released.
func EncodeResponseChunked(correlationID int32, version int16, flexible, headerFlexible bool, m Message) (*Frame, error) {
	return encodeFrame(response{ResponseHeader{correlationID}, headerFlexible, version, flexible, m}, chunkThreshold)
}

// encodeFrame encodes a response. Beyond threshold bytes it only measures the size and
// leaves encoding to Frame.WriteTo. A threshold of 0 disables chunking.
func encodeFrame(resp response, threshold int) (*Frame, error) {
	f := frames.Get()
	c := newCursor(encoding, 0, false)
	defer c.free()
	c.buf, c.parts, c.chunks = f.head[:0], f.parts[:0], chunkState{limit: threshold}
	f.response = resp
	c.walkResponse(&f.response)
	f.head, f.parts = c.buf, c.parts
	f.size = c.chunks.flushed + len(f.head)
	for _, p := range f.parts {
		f.size += p.source.Size()
	}
	c.checkSize(f.size)
	if f.chunked = c.chunks.flushed > 0; !f.chunked {
		f.response = response{}
		putSize(f.head, f.size)
	}
	if err := c.failure(); err != nil {
		f.Release()
		return nil, err
	}
	return f, nil
}

// EncodeRequest encodes a request frame, including the size prefix. It does not support
// Records.Source.
func EncodeRequest(h RequestHeader, flexible bool, m Message) ([]byte, error) {
	c := newCursor(encoding, headerVersion(flexible, 1), false)
	defer c.free()
	c.buf = make([]byte, 4, 256)
	walk(c, &h)
	c.Version, c.flexible = h.Version, flexible
	walk(c, m)
	if len(c.parts) > 0 {
		return nil, fmt.Errorf("encode %s request: streamed records are not supported", h.Key)
	}
	c.checkSize(len(c.buf))
	putSize(c.buf, len(c.buf))
	if err := c.failure(); err != nil {
		return nil, fmt.Errorf("encode %s request: %w", h.Key, err)
	}
	return c.buf, nil
}

func (c *Cursor) checkSize(size int) {
	if size > math.MaxInt32 {
		c.fail(0, "size", "frame of %d bytes exceeds the protocol limit of 2 GiB", size)
	}
}

// putSize writes the prefix of a frame of size bytes.
func putSize(head []byte, size int) { binary.BigEndian.PutUint32(head, uint32(size-sizeBytes)) }
