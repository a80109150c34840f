package vfs

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// Records may be confidential, so files are not world-readable.
const (
	fileMode = 0o640
	dirMode  = 0o750
)

type osFS struct{}

// OS returns the operating system's file system.
func OS() FS { return osFS{} }

func (osFS) Open(name string) (File, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, wrapOpenError(err)
	}
	return osFile{f}, nil
}

func (osFS) OpenWrite(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, wrapOpenError(wrapFull(err))
	}
	return osFile{f}, nil
}

// wrapOpenError marks descriptor exhaustion as ErrDescriptors. Do not use it for write
// or fsync errors, which may have lost data.
func wrapOpenError(err error) error {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM) {
		return fmt.Errorf("%w: %w", ErrDescriptors, err)
	}
	return err
}

// Descriptors returns the process's limit on open files, or 0 if it is unknown.
func Descriptors() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return uint64(limit.Cur)
}

// wrapFull marks a lack of disk space as ErrFull.
func wrapFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return errors.Join(ErrFull, err)
	}
	return err
}

func (osFS) ReadDir(name string) ([]string, error) {
	d, err := os.Open(name)
	if err != nil {
		return nil, wrapOpenError(err)
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

func (osFS) Stat(name string) (int64, error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (osFS) ModTime(name string) (time.Time, error) {
	info, err := os.Stat(name)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (osFS) Shared(name string) (bool, error) {
	info, err := os.Stat(name)
	if err != nil {
		return false, err
	}
	return info.Sys().(*syscall.Stat_t).Nlink > 1, nil
}

func (osFS) Rename(from, to string) error { return wrapFull(os.Rename(from, to)) }
func (osFS) Remove(name string) error     { return os.Remove(name) }
func (osFS) MkdirAll(name string) error   { return wrapFull(os.MkdirAll(name, dirMode)) }

func (osFS) SyncDir(name string) error {
	d, err := os.Open(name)
	if err != nil {
		return wrapOpenError(err)
	}
	err = d.Sync()
	if errors.Is(err, syscall.EINVAL) { // some network file systems cannot sync directories
		err = nil
	}
	if closeErr := d.Close(); err == nil {
		err = closeErr
	}
	return err
}

func (osFS) Free(name string) (int64, error) {
	st, err := statfs(name)
	return int64(st.Bavail) * countUnit(st), err
}

func (osFS) Total(name string) (int64, error) {
	st, err := statfs(name)
	return int64(st.Blocks) * countUnit(st), err
}

func statfs(name string) (st syscall.Statfs_t, err error) {
	if err := syscall.Statfs(name, &st); err != nil {
		return st, &os.PathError{Op: "statfs", Path: name, Err: err}
	}
	return st, nil
}

type osFile struct{ *os.File }

// FileOf returns f as a file of OS.
func FileOf(f *os.File) File { return osFile{f} }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) CheckName(name string) error {
	named, err := os.Stat(name)
	if errors.Is(err, os.ErrNotExist) {
		return err
	}
	opened, openedErr := f.Stat()
	if err == nil && openedErr == nil && !os.SameFile(named, opened) {
		return pathError("check", name, errReplaced)
	}
	return nil
}

func (f osFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	return n, wrapFull(err)
}
