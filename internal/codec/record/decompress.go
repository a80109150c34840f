package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"kaasd/internal/codec/inflate"
)

const (
	// chunkSize is how much is read from a stream at once.
	chunkSize = 64 << 10
	// yieldBytes is how much a decoder produces before other goroutines run.
	yieldBytes = 256 << 10
)

var (
	errTooLarge = errors.New("decompressed size exceeds the limit")
	errWindow   = errors.New("compression window exceeds the memory budget")
)

// decompressError is a failure of the codec, as opposed to a malformed record.
type decompressError struct{ cause error }

func (e *decompressError) Error() string { return e.cause.Error() }
func (e *decompressError) Unwrap() error { return e.cause }

// decoder decompresses one input at a time, chunk by chunk. It creates the
// state of each codec on first use and keeps it for later inputs.
type decoder struct {
	maxOutput int // decompressed bytes per input
	maxWindow int // decompressed bytes held at once: a zstd window, or a snappy or LZ4 block

	input
	buf        []byte
	gzip       gzip.Reader
	inflate    inflate.Decoder
	zstd       *zstd.Decoder
	zstdBuffer *zstd.Decoder // see openZstd
}

// input is the part of a decoder that is reset for each input.
type input struct {
	strict bool      // reject format extensions that Kafka's Java client cannot read
	tee    io.Writer // if set, receives every chunk

	src     bytes.Reader
	stream  io.Reader // gzip, LZ4 or zstd reader over src
	blocks  []byte    // remaining xerial snappy blocks
	lz4     lz4Blocks
	pending []byte // decompressed and not yet returned
	output  int    // bytes returned
	err     error  // returned after pending
}

// Decompress returns the decompressed form of src, or an error if that exceeds
// limit bytes.
func Decompress(c Codec, src []byte, limit int) ([]byte, error) {
	if c == None && len(src) <= limit {
		return src, nil
	}
	var out []byte
	err := withDecoder(nil, len(src), limit, func(d *decoder) error {
		d.open(c, src)
		for out = out[:0]; ; {
			chunk, err := d.next()
			if err != nil {
				return err
			}
			if len(chunk) > limit-len(out) {
				return fmt.Errorf("decompressed size exceeds the limit of %d bytes", limit)
			}
			out = append(out, chunk...)
		}
	})
	if err != io.EOF {
		return nil, err
	}
	return out, nil
}

// open starts decompressing src. Errors are reported by next.
func (d *decoder) open(c Codec, src []byte) {
	d.src.Reset(src)
	switch c {
	case None:
		d.pending = src
	case Gzip:
		d.err = d.openGzip(src)
	case Snappy:
		d.err = d.openSnappy(src)
	case LZ4:
		d.err = d.openLZ4(src)
	case Zstd:
		d.err = d.openZstd(src)
	default:
		d.err = fmt.Errorf("unknown compression codec %d", c)
	}
}

// dropInput keeps a pooled decoder from retaining the request.
func (d *decoder) dropInput() { d.input = input{} }

// next returns a non-empty chunk that is valid until the next call. The error
// is io.EOF, a *decompressError or an error of tee.
func (d *decoder) next() ([]byte, error) {
	for len(d.pending) == 0 {
		switch {
		case d.err == io.EOF:
			return nil, io.EOF
		case errors.Is(d.err, zstd.ErrWindowSizeExceeded), errors.Is(d.err, zstd.ErrDecoderSizeExceeded):
			return nil, &decompressError{errWindow}
		case d.err != nil:
			return nil, &decompressError{d.err}
		}
		d.pending, d.err = d.read()
	}
	chunk := d.pending[:min(len(d.pending), yieldBytes)]
	d.pending = d.pending[len(chunk):]
	if d.output += len(chunk); d.output > d.maxOutput {
		return nil, &decompressError{errTooLarge}
	}
	if d.output%yieldBytes < len(chunk) {
		runtime.Gosched()
	}
	if d.tee != nil {
		if _, err := d.tee.Write(chunk); err != nil {
			return nil, err
		}
	}
	return chunk, nil
}

func (d *decoder) read() ([]byte, error) {
	switch {
	case d.stream != nil:
		buf := d.buffer(chunkSize)
		n, err := d.stream.Read(buf)
		return buf[:n], err
	case len(d.blocks) > 0:
		return d.nextSnappyBlock()
	case len(d.lz4.rest) > 0:
		return d.nextLZ4Block()
	}
	return nil, io.EOF
}

// buffer returns n bytes of reusable memory, where n is at most maxWindow.
func (d *decoder) buffer(n int) []byte {
	if n > len(d.buf) {
		d.buf = make([]byte, min(max(n, 2*len(d.buf)), d.maxWindow))
	}
	return d.buf[:n]
}
