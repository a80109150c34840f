package server

import (
	"kaasd/internal/server/mempool"
	"kaasd/internal/server/rawconn"
)

// input is what has been read from a connection and not yet consumed. Its goroutine owns it.
//
// Its own buffer is too small for most Produce requests, which would take two reads. So a connection that sends
// small ones borrows a buffer of smallFrame bytes once its socket has data, until the rest fits its own again.
type input struct {
	first, end int // of the unconsumed bytes in buffer()
	toDiscard  int // bytes of a frame that will not be served, buffered or not

	borrows  bool // the next read should borrow
	borrowed *mempool.Buffer
	reader   *rawconn.Reader // nil until the first such read
	own      [readBufferSize]byte
}

var _ rawconn.Lender = (*input)(nil)

func (in *input) buffer() []byte {
	if in.borrowed != nil {
		return in.borrowed.Bytes
	}
	return in.own[:]
}

// bytes returns the unconsumed bytes. They are valid until the next call of take, space or reset.
func (in *input) bytes() []byte { return in.buffer()[in.first:in.end] }

func (in *input) len() int { return in.end - in.first }

// consume removes and returns the first n bytes.
func (in *input) consume(n int) []byte {
	in.first += n
	return in.buffer()[in.first-n : in.first : in.first]
}

// take moves as many bytes as fit to p.
func (in *input) take(p []byte) int {
	n := copy(p, in.bytes())
	in.first += n
	in.returnIfSmall()
	return n
}

// reset replaces the content with what fits the input's own buffer.
func (in *input) reset(p []byte) {
	in.first, in.end = 0, copy(in.own[:], p)
	in.Return()
}

func (in *input) returnIfSmall() {
	if in.borrowed != nil && in.len() <= readBufferSize {
		in.reset(in.bytes())
	}
}

// space returns the free part of the input's own buffer, which must not be full. The caller reports with grow
// how much it has filled.
func (in *input) space() []byte {
	if in.first > 0 {
		in.reset(in.bytes())
	}
	return in.own[in.end:]
}

func (in *input) grow(n int) {
	in.end += n
	in.returnIfSmall()
}

// readBorrowing waits for data, and reads it into a borrowed buffer. The caller reports it with grow.
func (in *input) readBorrowing(raw rawconn.Conn) (int, error) {
	if in.reader == nil {
		in.reader = raw.NewReader(in)
	}
	return in.reader.Read()
}

// Borrow implements rawconn.Lender. The input must be empty, and space must have been called.
func (in *input) Borrow() []byte {
	in.borrowed = mempool.NewBuffer(smallFrame)
	return in.borrowed.Bytes
}

// Return implements rawconn.Lender.
func (in *input) Return() {
	in.borrowed.Free()
	in.borrowed = nil
}

// discard drops the buffered part of toDiscard.
func (in *input) discard() {
	in.toDiscard -= len(in.consume(min(in.toDiscard, in.len())))
}

// atProduce reports whether the bytes begin with the size and the key of a Produce request.
func (in *input) atProduce() bool { return in.len() > sizeBytes && isProduce(in.bytes()[sizeBytes:]) }
