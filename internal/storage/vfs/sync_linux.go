package vfs

import (
	"os"
	"syscall"
)

// Sync uses fdatasync, which avoids a journal commit if only the modification time
// changed.
func (f osFile) Sync() error {
	for {
		err := syscall.Fdatasync(int(f.Fd()))
		if err == nil {
			return nil
		}
		if err != syscall.EINTR {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}
