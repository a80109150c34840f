package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"kaasd/internal/cli/exit"
)

// stdout defers write errors. A command finishes its work without checking each
// write, and Run reports the first error afterwards.
type stdout struct {
	w   io.Writer
	err error

	applied string // describes a change that took effect even if the output is lost
	hint    string // how to recover from losing the output
}

var _ io.Writer = (*stdout)(nil)

// Write never fails. It discards b after an earlier error.
func (s *stdout) Write(b []byte) (int, error) {
	if s.err == nil {
		_, s.err = s.w.Write(b)
	}
	return len(b), nil
}

// failure returns the deferred error. A closed pipe, as with "| head", prints no
// message unless the command changed something.
func (s *stdout) failure() error {
	cause := cmp.Or(errors.Unwrap(s.err), s.err) // without "write /dev/stdout"
	switch {
	case s.err == nil:
		return nil
	case s.applied != "":
		return fmt.Errorf("%s, but writing to stdout failed: %w%s", s.applied, cause, s.hint)
	case errors.Is(s.err, syscall.EPIPE):
		return exit.Silent(exit.Failed)
	}
	return fmt.Errorf("write to stdout: %w", cause)
}

// requireOpen fails if the process was started with stdout closed. The Go runtime
// then opens /dev/null read-write in its place, whereas a deliberate ">/dev/null"
// is write-only.
func (s *stdout) requireOpen(content string) error {
	if f, ok := s.w.(*os.File); ok && isDevNull(f) {
		if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil && flags&unix.O_ACCMODE == unix.O_RDWR {
			return fmt.Errorf("cannot print %s because stdout is closed", content)
		}
	}
	return nil
}

// isSharedFile reports whether stdout is a file that users other than its owner have access to.
func (s *stdout) isSharedFile() bool {
	f, ok := s.w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o077 != 0
}

func isDevNull(f *os.File) bool {
	info, err := f.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && os.SameFile(info, null)
}
