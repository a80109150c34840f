//go:build amd64 || arm64

package vfs

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

// The runtime keeps these two for use by other modules (go.dev/issue/67401).

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// blockingCall makes a system call that waits for the disk. No argument may be a pointer.
//
// An ordinary call keeps its Go processor until the runtime's monitor notices the wait. On a busy
// broker that takes up to 20 ms, in which the processor serves no request. This one passes it on first.
func blockingCall(trap, a1, a2, a3, a4 uintptr) error {
	if errno := callWithoutProcessor(trap, a1, a2, a3, a4); errno != 0 {
		return errno
	}
	return nil
}

// callWithoutProcessor must not grow the stack or allocate, and neither does RawSyscall6.
//
//go:nosplit
//go:norace
//go:noinline
func callWithoutProcessor(trap, a1, a2, a3, a4 uintptr) syscall.Errno {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(trap, a1, a2, a3, a4, 0, 0)
	exitsyscall()
	return errno
}

func sysFdatasync(fd int) error { return blockingCall(syscall.SYS_FDATASYNC, uintptr(fd), 0, 0, 0) }

func sysSyncFileRange(fd int, pos, size int64, flags int) error {
	return blockingCall(syscall.SYS_SYNC_FILE_RANGE, uintptr(fd), uintptr(pos), uintptr(size), uintptr(flags))
}
