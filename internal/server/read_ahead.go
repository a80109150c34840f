package server

import (
	"io"

	"kaasd/internal/server/mempool"
)

// readAheadBytes is the size of a socket read inside a large TLS frame.
const readAheadBytes = 128 << 10

// readAhead combines the socket reads of crypto/tls, which asks for one 16 KiB record at
// a time. It reads ahead only while the frame lacks four times its buffer. The buffer is
// therefore small beside the frame's reservation, and free before the frame is complete.
type readAhead struct {
	buffer *mempool.Buffer // nil if unread is empty
	unread []byte
}

// read is r.Read for a caller that is about to consume expected bytes.
func (a *readAhead) read(r io.Reader, p []byte, expected int) (int, error) {
	var err error
	if a.buffer == nil {
		if expected < 4*readAheadBytes {
			return r.Read(p)
		}
		a.buffer = mempool.NewBuffer(readAheadBytes)
		var n int
		n, err = r.Read(a.buffer.Bytes) // a socket returns data or an error, not both
		a.unread = a.buffer.Bytes[:n]
	}
	n := copy(p, a.unread)
	if a.unread = a.unread[n:]; len(a.unread) == 0 {
		a.buffer.Free()
		*a = readAhead{}
	}
	return n, err
}
