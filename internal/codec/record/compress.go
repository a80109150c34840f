package record

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// compressor is a reusable stream compressor.
type compressor interface {
	io.WriteCloser
	Reset(w io.Writer)
}

var compressors = [...]sync.Pool{
	Gzip:   {New: func() any { return gzip.NewWriter(nil) }},
	Snappy: {New: func() any { return new(snappyWriter) }},
	LZ4:    {New: func() any { return newLZ4Writer() }},
	Zstd:   {New: func() any { return newZstdEncoder() }},
}

var errBufferFull = errors.New("compressed size exceeds the limit")

// limitedBuffer fails a write that would grow it beyond limit bytes.
type limitedBuffer struct {
	bytes []byte
	limit int
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if len(p) > b.limit-len(b.bytes) {
		return 0, errBufferFull
	}
	b.bytes = append(b.bytes, p...)
	return len(p), nil
}

// compressStream compresses what write produces and appends it to dst. Writes
// fail with errBufferFull once dst would exceed limit bytes. An unknown codec
// is treated as None.
func compressStream(dst []byte, c Codec, limit int, write func(io.Writer) error) ([]byte, error) {
	out := &limitedBuffer{dst, limit}
	if c == None || !c.known() {
		err := write(out)
		return out.bytes, err
	}
	w := compressors[c].Get().(compressor)
	w.Reset(out)
	err := write(w)
	if err == nil {
		err = w.Close()
	}
	dst, out.bytes = out.bytes, nil // the pooled compressor still points to out
	compressors[c].Put(w)
	return dst, err
}

// compress appends the compressed form of raw to dst.
func compress(dst []byte, c Codec, raw []byte) []byte {
	if c == None {
		return append(dst, raw...)
	}
	dst, err := compressStream(dst, c, math.MaxInt, func(w io.Writer) error {
		_, err := w.Write(raw)
		return err
	})
	if err != nil {
		panic(fmt.Sprintf("compress to memory: %v", err))
	}
	return dst
}
