package remote

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// Entries of the data directory.
const (
	lockFile       = "LOCK" // the same as on a single node
	cacheDir       = storage.ClusterCacheDir
	singleNodeFile = "meta.properties"
)

// claimDir locks the data directory and empties its cache. It changes nothing in a
// directory that has other content.
func claimDir(fsys vfs.FS, dir string) (io.Closer, error) {
	if err := CheckDir(fsys, dir); err != nil {
		return nil, err
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	if err := removeAll(fsys, path.Join(dir, cacheDir)); err != nil {
		return nil, errors.Join(fmt.Errorf("empty the cache: %w", err), lock.Close())
	}
	return lock, nil
}

// CheckDir returns an error if dir holds anything but a cache. It only reads.
func CheckDir(fsys vfs.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read data directory: %w", err)
	}
	if slices.Contains(names, singleNodeFile) {
		return fmt.Errorf("data directory %s holds the data of a single node "+
			"(move it into the cluster with kaasd cluster import, and give this broker an empty data.dir)", dir)
	}
	for _, name := range names {
		if name != lockFile && name != cacheDir && name != "lost+found" && !strings.HasPrefix(name, ".") {
			return fmt.Errorf("data directory %s contains %q (in cluster mode, data.dir must be a directory that only this broker uses)", dir, name)
		}
	}
	return nil
}

// removeAll removes a file or a directory tree, if it exists.
func removeAll(fsys vfs.FS, name string) error {
	err := fsys.Remove(name)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	children, readErr := fsys.ReadDir(name)
	if readErr != nil {
		return err
	}
	for _, child := range children {
		if err := removeAll(fsys, path.Join(name, child)); err != nil {
			return err
		}
	}
	return fsys.Remove(name)
}
