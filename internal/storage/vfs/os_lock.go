package vfs

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"syscall"
)

// Lock uses flock, and writes the PID to the file for LockedError. The lock on the directory outlasts a removal
// of the file, and keeps systemd-tmpfiles out. The one on the file works on NFS too.
func (osFS) Lock(name string) (Lock, error) {
	l, err := lockPaths(name, os.O_RDWR|os.O_CREATE, syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}
	err = l.file.Truncate(0)
	if err == nil {
		_, err = l.file.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if err != nil && !errors.Is(wrapFull(err), ErrFull) { // the lock works without the PID
		l.Close()
		return nil, err
	}
	return l, nil
}

// Locked briefly takes shared locks, which need only read access.
func (osFS) Locked(name string) error {
	l, err := lockPaths(name, os.O_RDONLY, syscall.LOCK_SH)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return l.Close()
}

type osLock struct{ dir, file *os.File }

// lockPaths locks the directory of name, and then the file.
func lockPaths(name string, openFlags, how int) (l osLock, err error) {
	if l.dir, err = os.Open(parent(name)); err != nil {
		return l, err
	}
	// NFS cannot lock a directory, so only a conflict counts.
	if err = flock(l.dir, how); !errors.Is(err, syscall.EWOULDBLOCK) {
		l.file, err = os.OpenFile(name, openFlags, fileMode)
	}
	if err == nil {
		err = flock(l.file, how)
	}
	if err == nil {
		return l, nil
	}
	l.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		text, _ := os.ReadFile(name)
		pid, _ := strconv.Atoi(string(bytes.TrimSpace(text)))
		return l, &LockedError{Name: name, PID: pid}
	}
	return l, err
}

func flock(f *os.File, how int) error {
	if err := syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB); err != nil {
		return pathError("lock", f.Name(), err)
	}
	return nil
}

func (l osLock) Check() error { return osFile{l.dir}.CheckName(l.dir.Name()) }

// Close unlocks first. A child process that is just starting has copies of the descriptors, which would keep the locks.
func (l osLock) Close() (err error) {
	for _, f := range []*os.File{l.file, l.dir} {
		if f != nil {
			_ = flock(f, syscall.LOCK_UN) // after an error, the last close releases it
			err = errors.Join(err, f.Close())
		}
	}
	return err
}
