package record

import "kaasd/internal/codec/inflate"

// maxInflateBuffer bounds the gzip fast path, which does not yield the CPU.
const maxInflateBuffer = 4 << 20

// openGzip decodes a typical batch in one call and streams any other.
func (d *decoder) openGzip(src []byte) error {
	if size := inflate.BufferSize(src); size <= maxInflateBuffer {
		if out, ok := d.inflate.Gunzip(d.buffer(int(size)), src); ok {
			d.pending = out
			return nil
		}
	}
	d.stream = &d.gzip
	return d.gzip.Reset(&d.src)
}
