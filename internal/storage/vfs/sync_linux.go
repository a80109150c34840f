package vfs

import (
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// syncing counts the calls of Sync and WriteBack that are in progress.
var syncing atomic.Int64

// YieldToSyncs lets the threads that wait for the caller's core go first, if one of them may be syncing a file.
//
// Such a thread needs a core for a moment after each wait for the disk. While requests keep the cores busy,
// Linux gives it one only at a timer tick. Each sync would then take about 10 ms, and a tenant's part of the
// CPU would follow its requests in flight. Without a sync, a yield would only lose time to other programs.
func YieldToSyncs() {
	if syncing.Load() > 0 {
		// A raw call keeps the Go processor, which another thread would take to compete for the core.
		_, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
	}
}

// Sync uses fdatasync, which avoids a journal commit if only the modification time
// changed.
func (f osFile) Sync() error {
	syncing.Add(1)
	defer syncing.Add(-1)
	return fileCall("fdatasync", f, sysFdatasync)
}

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

// Allocate uses fallocate.
func (f osFile) Allocate(size int64) error {
	return wrapFull(fileCall("fallocate", f, func(fd int) error { return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, size) }))
}

var _ RangeWriter = osFile{}

// WriteBack uses sync_file_range. It does nothing where that is unavailable.
func (f osFile) WriteBack(pos, size int64) error {
	// A call without flags does no I/O, so its error cannot be that of a lost write.
	if unix.SyncFileRange(int(f.Fd()), pos, size, 0) != nil {
		return nil
	}
	syncing.Add(1)
	defer syncing.Add(-1)
	err := sysSyncFileRange(int(f.Fd()), pos, size, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if err == nil || err == unix.EINTR {
		return nil
	}
	return &os.PathError{Op: "sync_file_range", Path: f.Name(), Err: err}
}
