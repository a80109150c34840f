package watch

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Read reads a regular file of at most limit bytes. It fails instead of blocking on a
// pipe, a device or a kernel file without data. Errors start with the path.
func Read(path string, limit int64) ([]byte, error) {
	data, err := read(path, limit)
	var cause *fs.PathError
	if errors.As(err, &cause) {
		err = cause.Err
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, withUID(err, os.Geteuid()))
	}
	return data, nil
}

// withUID adds the process's user ID to a permission error. In a container it often
// differs from the user who created the file.
func withUID(err error, uid int) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w (it must be readable for user id %d)", err, uid)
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
	return readAll(f, limit)
}

func readAll(f *os.File, limit int64) ([]byte, error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(nonblockingReader{raw}, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("more than %d bytes", limit)
	}
	return data, nil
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
