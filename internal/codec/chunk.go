package codec

import "io"

const (
	// chunkThreshold is the response size at which chunked encoding starts.
	chunkThreshold = 256 << 10
	// chunkSize is the amount of a chunked response that is buffered before each write.
	chunkSize = 64 << 10
)

// response holds everything needed to encode a response frame.
type response struct {
	header         ResponseHeader
	headerFlexible bool
	version        int16
	flexible       bool
	message        Message
}

// walkResponse encodes a placeholder for the size prefix, the header and the body.
func (c *Cursor) walkResponse(a *response) {
	c.buf = append(c.buf, 0, 0, 0, 0)
	c.Version, c.flexible = headerVersion(a.headerFlexible, 0), false
	walk(c, &a.header)
	c.Version, c.flexible = a.version, a.flexible
	walk(c, a.message)
}

// chunkState tracks chunked encoding, which takes two passes: one to measure the frame
// and one to write it. The zero value disables chunking.
type chunkState struct {
	limit   int       // buffer size that triggers a flush; 0 means never
	flushed int       // bytes flushed so far
	w       io.Writer // nil in the measuring pass
	size    int       // frame size found by the measuring pass
	err     error     // first write error
	tags    int       // open tags; they block flushing until their size is patched in
}

func (c *Cursor) canFlush() bool {
	return c.chunks.limit > 0 && c.chunks.tags == 0 && len(c.parts) == 0
}

// flushIfFull is called between array elements.
func (c *Cursor) flushIfFull() {
	if c.canFlush() && len(c.buf) >= c.chunks.limit {
		c.flush(c.buf)
		c.buf = c.buf[:0]
	}
}

// flush writes b, or only counts it in the measuring pass.
func (c *Cursor) flush(b []byte) {
	p := &c.chunks
	if p.w != nil && p.err == nil && len(b) > 0 {
		if p.flushed == 0 {
			putSize(b, p.size)
		}
		_, p.err = p.w.Write(b)
	}
	p.flushed += len(b)
	p.limit = chunkSize
}

// putBytes appends b. A large slice bypasses the buffer if flushing is possible.
func (c *Cursor) putBytes(b []byte) {
	if len(b) < chunkSize || !c.canFlush() {
		c.buf = append(c.buf, b...)
		return
	}
	c.flush(c.buf)
	c.buf = c.buf[:0]
	c.flush(b)
}

// sizeBytes is the length of a frame's size prefix.
const sizeBytes = 4

// writeChunks runs the second encoding pass, writing to w.
func (f *Frame) writeChunks(w io.Writer) (int64, error) {
	c := newCursor(encoding, 0, false)
	defer c.free()
	c.buf, c.chunks = f.head[:0], chunkState{limit: chunkSize, w: w, size: f.size}
	c.walkResponse(&f.response)
	c.flush(c.buf)
	f.head = c.buf
	switch p := &c.chunks; {
	case p.err != nil:
		return int64(p.flushed), p.err
	case c.err != nil:
		return int64(p.flushed), c.err
	case p.flushed != f.size:
		return int64(p.flushed), io.ErrShortWrite
	default:
		return int64(p.flushed), nil
	}
}
