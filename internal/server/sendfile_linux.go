package server

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// SendFile flushes buffered data and then sends a file range with sendfile(2). It
// returns errors.ErrUnsupported, without sending any of the range, on a TLS connection
// or if the file does not support sendfile.
func (w *responseWriter) SendFile(fd uintptr, pos, size int64) (int64, error) {
	if !w.conn.plainTCP() {
		return 0, errors.ErrUnsupported
	}
	if size > int64(w.left) {
		return 0, w.tooLong(size)
	}
	if err := w.flush(w.sendMore); err != nil {
		return 0, err
	}
	sent, err := w.sendFile(int(fd), pos, size)
	w.left -= int(sent)
	return sent, err
}

// sendFile sends the whole range, retrying while the peer makes progress.
func (w *responseWriter) sendFile(fd int, pos, size int64) (sent int64, err error) {
	progress := w.clock
	defer func() { w.chargeWork(int(sent)) }()
	for {
		n, err := w.conn.sendFile(fd, pos+sent, size-sent)
		sent += n
		if err == nil || sent == 0 && sendfileUnsupported(err) {
			return sent, err
		}
		if err := w.conn.retryWrite(err, n > 0, &progress); err != nil {
			return sent, err
		}
	}
}

// sendFile blocks like Write: until the range is sent, the deadline fires or an error
// occurs.
func (c *conn) sendFile(fd int, pos, size int64) (sent int64, err error) {
	at := pos
	waited := c.raw.Write(func(socket uintptr) (done bool) {
		for at < pos+size && err == nil {
			var n int
			switch n, err = unix.Sendfile(int(socket), fd, &at, int(pos+size-at)); {
			case err == unix.EAGAIN:
				err = nil
				return false
			case err == unix.EINTR:
				err = nil
			case err == nil && n == 0:
				err = io.ErrUnexpectedEOF
			case err != nil && sendfileUnsupported(err):
				err = errors.ErrUnsupported
			}
		}
		return true
	})
	if err == nil {
		err = waited
	}
	return at - pos, err
}

func sendfileUnsupported(err error) bool {
	return err == unix.EINVAL || err == unix.ENOSYS || err == unix.EOPNOTSUPP || err == errors.ErrUnsupported
}
