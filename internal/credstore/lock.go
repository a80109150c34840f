package credstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// An edit normally holds the lock for a few milliseconds.
const (
	lockWait  = 5 * time.Second
	lockRetry = 10 * time.Millisecond
)

// lockDir excludes other edits in dir until release is called. Locking the directory
// survives the replacement of the file and leaves no lock file behind. It succeeds
// without a lock if dir is missing (the write reports that) or the file system has no
// flock (replace still detects concurrent writes).
func lockDir(dir string) (release func(), err error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	if err := waitForLock(f); err != nil {
		f.Close()
		return nil, err
	}
	return func() { f.Close() }, nil
}

// waitForLock gives up after lockWait, because any process that can read the directory
// can hold its lock.
func waitForLock(f *os.File) error {
	end := time.After(lockWait)
	again := time.NewTicker(lockRetry)
	defer again.Stop()
	for isHeld(f) {
		select {
		case <-again.C:
		case <-end:
			return fmt.Errorf("directory %s is locked by another process; gave up after %v (find the holder with lslocks, or try again)", f.Name(), lockWait)
		}
	}
	return nil
}

// isHeld tries to lock f and reports whether another holder prevented it. Closing f
// releases the lock.
func isHeld(f *os.File) bool {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err != syscall.EINTR {
			return err == syscall.EWOULDBLOCK
		}
	}
}
