package credstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"kaasd/internal/input/watch"
)

// ErrProjected is returned by Edit for a file in a Kubernetes volume.
var ErrProjected = errors.New("this file is projected by Kubernetes and would be overwritten: change the KafkaUser or the Secret")

// ErrNoFile is returned by Edit for a missing file.
var ErrNoFile = errors.New("credentials file not found")

// Edit applies change to the file atomically, keeping its mode, owner and POSIX ACL and following
// symbolic links. With create, a missing file is created with mode 0600. Edit waits up
// to 5 s for other edits, and fails if another program modifies the file meanwhile.
func Edit(path string, create bool, change func(*Document) error) error {
	for _, link := range watch.Links(path) {
		if filepath.Base(link) == "..data" {
			return ErrProjected
		}
	}
	target, err := resolve(path)
	if err != nil {
		return err
	}
	release, err := lockDir(filepath.Dir(target))
	if err != nil {
		return err
	}
	defer release()
	if now, err := resolve(path); err != nil || now != target { // a link changed while waiting for the lock
		return concurrentChange(path)
	}
	return editLocked(path, target, create, change)
}

// editLocked requires the lock on the target's directory.
func editLocked(path, target string, create bool, change func(*Document) error) error {
	before, err := Read(target)
	if errors.Is(err, fs.ErrNotExist) {
		if !create {
			return fmt.Errorf("%w: %s", ErrNoFile, path)
		}
		before, err = nil, nil
	}
	if err != nil {
		return err
	}
	after, err := edited(path, before, change)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	return replace(target, before, after)
}

// resolve follows symbolic links. It returns path unchanged if nothing exists there.
func resolve(path string) (string, error) {
	target, err := filepath.EvalSymlinks(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return target, err
	}
	if _, err := os.Lstat(path); err == nil {
		return "", fmt.Errorf("%s is a dangling symbolic link", path)
	}
	return path, nil
}

// edited returns the content of the file after change.
func edited(path string, before []byte, change func(*Document) error) ([]byte, error) {
	d, err := parseDocument(before)
	if err != nil {
		return nil, inFile(path, err)
	}
	if err := change(d); err != nil {
		return nil, err
	}
	if !isEmpty(before) && !d.Changed() {
		return before, nil // with its own layout
	}
	return d.text()
}

// replace writes after to a temporary file and renames it over path, provided that path
// still contains before.
func replace(path string, before, after []byte) (err error) {
	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*.tmp")
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok { // report the directory, not the random file name
		return &fs.PathError{Op: "write to directory", Path: dir, Err: pathErr.Err}
	}
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			temp.Close()
			os.Remove(temp.Name())
		}
	}()
	if err := inherit(path, temp); err != nil {
		return err
	}
	if _, err := temp.Write(after); err != nil {
		return err
	}
	if err := temp.Sync(); err != nil {
		return err
	}
	if err := temp.Close(); err != nil {
		return err
	}
	if now, err := Read(path); err != nil && !errors.Is(err, fs.ErrNotExist) || !bytes.Equal(now, before) {
		return concurrentChange(path)
	}
	if err := os.Rename(temp.Name(), path); err != nil {
		return err
	}
	return syncDir(dir)
}

func concurrentChange(path string) error {
	return fmt.Errorf("%s was modified by another process; nothing was written (try again)", path)
}

// inherit copies the mode, owner and POSIX ACL of path to temp, if path exists.
func inherit(path string, temp *os.File) error {
	old, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	mine, err := temp.Stat()
	if err != nil {
		return err
	}
	was, is := old.Sys().(*syscall.Stat_t), mine.Sys().(*syscall.Stat_t)
	if was.Uid != is.Uid || was.Gid != is.Gid {
		if err := temp.Chown(int(was.Uid), int(was.Gid)); err != nil {
			return fmt.Errorf("keep the owner of %s: %w", path, err)
		}
	}
	// With an ACL, the group's bits in the mode are its mask. Without the ACL, they would open the file to the group.
	if err := copyPOSIXACL(path, temp); err != nil {
		return fmt.Errorf("keep the POSIX ACL of %s: %w", path, err)
	}
	return temp.Chmod(old.Mode().Perm()) // after chown, which clears mode bits
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
