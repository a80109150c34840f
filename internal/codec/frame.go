package codec

import (
	"io"
	"slices"

	"kaasd/internal/limit"
)

// maxPooled is the largest buffer returned to the pool, in bytes.
const maxPooled = 1 << 20

// Frame is an encoded message with its size prefix. Record sources are not read until
// WriteTo.
type Frame struct {
	head  []byte
	parts []part
	size  int

	response response // set only if chunked
	chunked  bool
}

// part is a record source to write before head[at:].
type part struct {
	at     int
	source RecordSource
}

var frames limit.FreeList[Frame]

// Size returns the number of bytes WriteTo writes.
func (f *Frame) Size() int { return f.size }

// Head returns the encoded bytes without streamed records. Its offsets match the frame's
// up to the first record source. The caller may modify it before WriteTo. It is not
// valid for a chunked frame.
func (f *Frame) Head() []byte { return f.head }

// WriteTo writes the frame, with one Write per run of bytes between record sources. It
// fails if a source writes more or less than its Size; the stream is then corrupt and
// must be closed.
func (f *Frame) WriteTo(w io.Writer) (int64, error) {
	if f.chunked {
		return f.writeChunks(w)
	}
	var total int64
	from := 0
	for _, p := range f.parts {
		n, err := w.Write(f.head[from:p.at])
		total += int64(n)
		if err != nil {
			return total, err
		}
		m, err := p.source.WriteTo(w)
		total += m
		if err == nil && m != int64(p.source.Size()) {
			err = io.ErrShortWrite
		}
		if err != nil {
			return total, err
		}
		from = p.at
	}
	if from == len(f.head) {
		return total, nil
	}
	n, err := w.Write(f.head[from:])
	return total + int64(n), err
}

// Compact returns a frame without record sources that holds about as much memory as it needs, and
// replaces f. A recycled buffer can have a megabyte, and thousands of small responses may wait for a disk.
func (f *Frame) Compact() *Frame {
	const slack = 256
	if f.chunked || cap(f.head) <= 2*f.size+slack {
		return f
	}
	compact := &Frame{head: slices.Clone(f.head), size: f.size}
	f.Release()
	return compact
}

// Release releases the record sources and recycles the buffer. The frame must not be
// used afterwards.
func (f *Frame) Release() {
	for i, p := range f.parts {
		p.source.Release()
		f.parts[i] = part{}
	}
	f.parts, f.head, f.size = f.parts[:0], f.head[:0], 0
	f.response, f.chunked = response{}, false
	if cap(f.head) <= maxPooled {
		frames.Put(f)
	}
}
