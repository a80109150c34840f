package vfs

import (
	"errors"
	"strconv"
)

var (
	errTooLarge = errors.New("file exceeds the size limit")
	errReplaced = errors.New("it has been removed or replaced")
)

// ErrFull reports that the disk or the disk quota is full (ENOSPC, EDQUOT).
var ErrFull = errors.New("no space left on device")

// ErrDescriptors reports that opening a file failed with EMFILE, ENFILE or ENOMEM.
// Nothing was changed, so the call can be retried.
var ErrDescriptors = errors.New("out of file descriptors")

// LockedError reports that another process holds a lock.
type LockedError struct {
	Name string
	PID  int // 0 if unknown
}

// Error implements error.
func (e *LockedError) Error() string {
	if e.PID == 0 {
		return e.Name + " is locked by another process"
	}
	return e.Name + " is locked by process " + strconv.Itoa(e.PID)
}
