package codec

import "io"

// Records is the records field of a message.
type Records struct {
	// Bytes is nil for null. After decoding it aliases the frame, with its capacity
	// clipped. Encoding copies it.
	Bytes []byte
	// Source, if set, is streamed in place of Bytes. The frame releases it.
	Source RecordSource
}

// RecordSource supplies record bytes when the frame is written.
type RecordSource interface {
	Size() int // bytes WriteTo will write
	io.WriterTo
	Release() // called exactly once
}

// size is -1 for null.
func (r *Records) size() int {
	switch {
	case r.Source != nil:
		return r.Source.Size()
	case r.Bytes == nil:
		return null
	}
	return len(r.Bytes)
}

// Records visits the records field of a response. Nil encodes as empty, because some
// clients treat null as a corrupt response (KAFKA-18646).
func (c *Cursor) Records(name string, r *Records, about string) {
	c.records(name, r, max(r.size(), 0), about)
}

// NullRecords visits the records field of a request. Nil encodes as null.
func (c *Cursor) NullRecords(name string, r *Records, about string) {
	c.records(name, r, r.size(), about)
}

func (c *Cursor) records(name string, r *Records, size int, about string) {
	switch c.mode {
	case encoding:
		c.putLength(size, 4)
		c.buf = append(c.buf, r.Bytes...)
		if r.Source != nil {
			if c.chunks.limit > 0 {
				c.fail(len(c.buf), name, "streamed records are not supported in a chunked response")
			}
			c.parts = append(c.parts, part{at: len(c.buf), source: r.Source})
		}
	case decoding:
		at := c.off
		r.Bytes, r.Source = nil, nil
		if n := c.length(name, 4); n != null {
			r.Bytes = c.take(name, n)
		}
		if c.trace != nil && c.err == nil {
			c.trace.records(c, at, r.Bytes, Node{Name: name, Type: "records", About: about})
		}
	default:
		r.Bytes = c.batch
		c.declare(Field{Name: name, Type: "records", About: about, nullable: true})
	}
}
