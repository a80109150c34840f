package rawconn

import (
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// Lender has the buffer of a Reader.
type Lender interface {
	Borrow() []byte
	// Return ends a Borrow that has got no data.
	Return()
}

// Reader reads from a connection without holding a buffer while it waits. One goroutine owns it.
type Reader struct {
	conn   Conn
	lender Lender
	try    func(fd uintptr) bool // bound once, so that a read allocates nothing
	n      int
	err    error
}

// NewReader needs a valid Conn.
func (c Conn) NewReader(lender Lender) *Reader {
	r := &Reader{conn: c, lender: lender}
	r.try = r.tryRead
	return r
}

// Read is net.Conn.Read for the lender's buffer, which stays borrowed unless there is an error.
func (r *Reader) Read() (int, error) {
	switch err := r.conn.raw.Read(r.try); {
	case err != nil:
		return 0, err
	case r.err != nil:
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", r.err)}
	case r.n == 0:
		return 0, io.EOF
	}
	return r.n, nil
}

func (r *Reader) tryRead(fd uintptr) (done bool) {
	p := r.lender.Borrow()
	for r.err = unix.EINTR; r.err == unix.EINTR; {
		r.n, r.err = unix.Read(int(fd), p)
	}
	if r.n <= 0 {
		r.lender.Return()
	}
	return r.err != unix.EAGAIN
}
