package server

// input is what has been read from a connection and not yet consumed. Its goroutine owns it.
type input struct {
	first, end int // of the unconsumed bytes in buf
	toDiscard  int // bytes of a frame that will not be served, buffered or not
	buf        [readBufferSize]byte
}

// bytes returns the unconsumed bytes. They are valid until the next call of space or reset.
func (in *input) bytes() []byte { return in.buf[in.first:in.end] }

func (in *input) len() int { return in.end - in.first }

// consume removes and returns the first n bytes.
func (in *input) consume(n int) []byte {
	in.first += n
	return in.buf[in.first-n : in.first : in.first]
}

// take moves as many bytes as fit to p.
func (in *input) take(p []byte) int {
	n := copy(p, in.bytes())
	in.first += n
	return n
}

// reset replaces the content.
func (in *input) reset(p []byte) { in.first, in.end = 0, copy(in.buf[:], p) }

// space returns the free part of the buffer. The caller reports with grow how much it has filled.
func (in *input) space() []byte {
	if in.first > 0 {
		in.reset(in.bytes())
	}
	return in.buf[in.end:]
}

func (in *input) grow(n int) { in.end += n }

// discard drops the buffered part of toDiscard.
func (in *input) discard() {
	in.toDiscard -= len(in.consume(min(in.toDiscard, in.len())))
}

// atProduce reports whether the bytes begin with the size and the key of a Produce request.
func (in *input) atProduce() bool { return in.len() > sizeBytes && isProduce(in.bytes()[sizeBytes:]) }
