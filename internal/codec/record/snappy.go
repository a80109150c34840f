package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/snappy/xerial"
)

// The xerial framing of Java clients: the magic, a version and a minimum
// compatible version of 4 bytes each, then size-prefixed blocks.
const (
	xerialMagic      = "\x82SNAPPY\x00"
	xerialHeaderSize = 16
)

// maxSnappyRatio bounds the expansion of a block: 3 bytes copy at most 64.
const maxSnappyRatio = 22

var errSnappyFraming = errors.New("invalid snappy framing")

// openSnappy accepts xerial framing, or one raw block as librdkafka sends.
func (d *decoder) openSnappy(src []byte) (err error) {
	if len(src) < xerialHeaderSize || !bytes.HasPrefix(src, []byte(xerialMagic)) {
		d.pending, err = d.decodeSnappyBlock(src)
		return err
	}
	d.blocks = src[xerialHeaderSize:]
	return nil
}

func (d *decoder) nextSnappyBlock() ([]byte, error) {
	if len(d.blocks) < 4 {
		return nil, errSnappyFraming
	}
	size, rest := binary.BigEndian.Uint32(d.blocks), d.blocks[4:]
	if uint64(size) > uint64(len(rest)) {
		return nil, errSnappyFraming
	}
	d.blocks = rest[size:]
	return d.decodeSnappyBlock(rest[:size])
}

// decodeSnappyBlock checks the declared size before it allocates.
func (d *decoder) decodeSnappyBlock(block []byte) ([]byte, error) {
	size, err := snappy.DecodedLen(block)
	switch {
	case err != nil:
		return nil, err
	case size > maxSnappyRatio*len(block):
		return nil, snappy.ErrCorrupt
	case size > d.maxWindow:
		return nil, errWindow
	case d.strict:
		return snappy.DecodeStrict(d.buffer(size), block) // Decode also accepts S2
	}
	return snappy.Decode(d.buffer(size), block)
}

// snappyWriter compresses a stream with xerial framing.
type snappyWriter struct {
	w       io.Writer
	started bool // the header is written
	buf     []byte
}

func (s *snappyWriter) Reset(w io.Writer) { s.w, s.started = w, false }

func (s *snappyWriter) Write(p []byte) (int, error) {
	s.buf = xerial.Encode(s.buf[:0], p)
	out := s.buf
	if s.started {
		out = out[xerialHeaderSize:]
	}
	s.started = true
	if _, err := s.w.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (s *snappyWriter) Close() error { return nil }
