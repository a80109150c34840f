package vfs

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Sync uses fdatasync, which avoids a journal commit if only the modification time
// changed.
func (f osFile) Sync() error { return fileCall("fdatasync", f, sysFdatasync) }

// fileCall makes a system call on f, and repeats it after an interruption.
func fileCall(op string, f osFile, call func(fd int) error) error {
	for {
		err := call(int(f.Fd()))
		if err == nil {
			return nil
		}
		if err != syscall.EINTR {
			return &os.PathError{Op: op, Path: f.Name(), Err: err}
		}
	}
}

var _ RangeWriter = osFile{}

// WriteBack uses sync_file_range. It does nothing where that is unavailable.
func (f osFile) WriteBack(pos, size int64) error {
	// A call without flags does no I/O, so its error cannot be that of a lost write.
	if unix.SyncFileRange(int(f.Fd()), pos, size, 0) != nil {
		return nil
	}
	err := sysSyncFileRange(int(f.Fd()), pos, size, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if err == nil || err == unix.EINTR {
		return nil
	}
	return &os.PathError{Op: "sync_file_range", Path: f.Name(), Err: err}
}
