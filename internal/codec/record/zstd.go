package record

import (
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// openZstd streams src if its window fits in maxWindow. At high compression
// levels, producers declare a window of up to 128 MiB even for a small batch.
// Such a batch is decoded in one call, which needs memory only for the output.
func (d *decoder) openZstd(src []byte) error {
	var header zstd.Header
	if header.Decode(src) == nil && header.WindowSize > uint64(d.maxWindow) {
		if d.zstdBuffer == nil {
			d.zstdBuffer = newZstdDecoder(maxDecompressed)
		}
		out, err := d.zstdBuffer.DecodeAll(src, d.buffer(d.maxWindow)[:0])
		if err == nil {
			d.pending = out
		}
		return err
	}
	if d.zstd == nil {
		d.zstd = newZstdDecoder(d.maxWindow)
	}
	d.stream = d.zstd
	return d.zstd.Reset(&d.src)
}

// newZstdDecoder returns a decoder without goroutines, which needs no Close.
func newZstdDecoder(maxWindow int) *zstd.Decoder {
	r, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false),
		zstd.WithDecoderMaxWindow(uint64(maxWindow)), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		panic(fmt.Sprintf("invalid zstd decoder options: %v", err))
	}
	return r
}

func newZstdEncoder() *zstd.Encoder {
	const window = 2 << 20 // as libzstd at Kafka's default level
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(window))
	if err != nil {
		panic(fmt.Sprintf("invalid zstd encoder options: %v", err))
	}
	return w
}
