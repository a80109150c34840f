package watch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
)

// ErrTooLarge is wrapped by the error for a file above the size limit.
var ErrTooLarge = errors.New("file too large")

// Read reads a regular file of at most limit bytes. It fails instead of blocking on a
// pipe, a device or a kernel file without data. Errors start with the path.
func Read(path string, limit int64) ([]byte, error) {
	if err := checkPath(path); err != nil {
		return nil, err
	}
	data, err := read(path, limit)
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = cause.Err
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, withUID(err, os.Geteuid()))
	}
	return data, nil
}

// checkPath keeps a private key that was pasted in place of a path out of errors
// and logs.
func checkPath(path string) error {
	if strings.Contains(path, "-----BEGIN ") {
		return errors.New("expected a file path, not inline PEM")
	}
	return nil
}

func tooLarge(limit int64) error { return fmt.Errorf("more than %d bytes (%w)", limit, ErrTooLarge) }

// withUID adds the process's user ID to a permission error. In a container it often
// differs from the user who created the file.
func withUID(err error, uid int) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w (the file must be readable by user ID %d)", err, uid)
	}
	return err
}

// read checks the file type after opening, because the path may be replaced in between.
// O_NONBLOCK keeps the open from waiting for the writer of a pipe.
func read(path string, limit int64) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	if info.Size() > limit {
		return nil, tooLarge(limit)
	}
	return readAll(f, info.Size(), limit)
}

// readAll allocates once if the file still has the expected size.
func readAll(f *os.File, size, limit int64) ([]byte, error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return nil, err
	}
	buf := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	n, err := buf.ReadFrom(io.LimitReader(nonblockingReader{raw}, limit+1))
	if err != nil {
		return nil, err
	}
	if n > limit {
		return nil, tooLarge(limit)
	}
	return buf.Bytes(), nil
}

var errWouldBlock = errors.New("reading would block (a regular file is required)")

// nonblockingReader returns errWouldBlock where os.File would wait. Some pollable files,
// such as /proc/kmsg, claim to be regular.
type nonblockingReader struct{ raw syscall.RawConn }

func (p nonblockingReader) Read(b []byte) (n int, err error) {
	cause := p.raw.Read(func(fd uintptr) bool {
		for err = syscall.EINTR; err == syscall.EINTR; {
			n, err = syscall.Read(int(fd), b)
		}
		return true
	})
	switch {
	case cause != nil:
		return 0, cause
	case err == syscall.EAGAIN:
		return 0, errWouldBlock
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}
