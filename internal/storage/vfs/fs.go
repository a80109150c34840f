package vfs

import (
	"io"
	"io/fs"
	"path"
	"time"
)

// FS is the file system interface of the logs. It is safe for concurrent use. Methods
// that need a file descriptor can fail with ErrDescriptors.
type FS interface {
	// Open opens an existing file for reading.
	Open(name string) (File, error)
	// OpenWrite opens a file for reading and writing, creating it if necessary.
	OpenWrite(name string) (File, error)
	// ReadDir returns the sorted names in a directory.
	ReadDir(name string) ([]string, error)
	// Stat returns the size of a file in bytes.
	Stat(name string) (int64, error)
	// ModTime returns the time of the last write to a file.
	ModTime(name string) (time.Time, error)
	// Shared reports whether a file has another hard link, such as one in a backup.
	Shared(name string) (bool, error)
	// Rename renames an entry, replacing any existing file. After a move between
	// directories, a power failure can leave it in both or in neither.
	Rename(from, to string) error
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// MkdirAll creates a directory and its parents if they do not exist.
	MkdirAll(name string) error
	// SyncDir makes the entries of a directory durable.
	SyncDir(name string) error
	// Lock locks a file and its directory until the result is closed or the process exits. It
	// returns *LockedError if either lock is held.
	Lock(name string) (Lock, error)
	// Locked returns *LockedError if Lock would. It changes nothing.
	Locked(name string) error
	// Free returns the available bytes on the file system that contains name.
	Free(name string) (int64, error)
	// Total returns the capacity in bytes of the file system that contains name.
	Total(name string) (int64, error)
}

// Lock is the result of FS.Lock.
type Lock interface {
	io.Closer
	// Check is File.CheckName for the locked directory.
	Check() error
}

// File is an open file. It is safe for concurrent use.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Truncate(size int64) error
	// Sync makes the content and size durable (fdatasync).
	Sync() error
	// Allocate gives the file space for size bytes, and leaves its own size alone. That is durable after Sync.
	// The error is errors.ErrUnsupported if the file system cannot do so.
	Allocate(size int64) error
	// ReadDirect is ReadAt for a whole block, past the page cache. The cache reads many blocks at once, and
	// fails for all of them if one is bad. It may return no error at the end of the file.
	ReadDirect(block []byte, pos int64) (int, error)
	// CheckName fails if name is known to lead to no file, or to another one.
	CheckName(name string) error
}

// RangeWriter is a File that can write parts of its content to the disk before a Sync.
type RangeWriter interface {
	File
	// WriteBack writes a range and waits for the disk, without making it durable. Treat
	// an error like that of Sync, which does not report it again.
	WriteBack(pos, size int64) error
}

// PageCache is a File whose reads go through a cache.
type PageCache interface {
	// Cached reports whether the byte at pos can be read without the disk, if that is known.
	Cached(pos int64) (cached, known bool)
	// Prefetch starts to read a range. Unlike a read that misses the cache, it starts no readahead.
	Prefetch(pos, size int64)
}

// PageCacheOf returns the cache of f, or one that knows and does nothing.
func PageCacheOf(f File) PageCache {
	if cache, ok := f.(PageCache); ok {
		return cache
	}
	return noPageCache{}
}

type noPageCache struct{}

func (noPageCache) Cached(int64) (cached, known bool) { return false, false }
func (noPageCache) Prefetch(_, _ int64)               {}

// ReadFile reads a whole file of at most limit bytes.
func ReadFile(fsys FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, name, limit)
}

// ReadAll is ReadFile for an open file.
func ReadAll(f File, name string, limit int64) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errTooLarge}
	}
	data := make([]byte, size)
	n, err := f.ReadAt(data, 0)
	if err == io.EOF {
		err = nil
	}
	return data[:n], err
}

// WriteFile atomically replaces a file by syncing and renaming a temporary file. The
// rename is durable only after SyncDir.
func WriteFile(fsys FS, name string, data []byte) error {
	return replace(fsys, name, data, true)
}

// WriteUnsynced is WriteFile without the fsync. The content is undefined after a power
// failure.
func WriteUnsynced(fsys FS, name string, data []byte) error {
	return replace(fsys, name, data, false)
}

// TempSuffix ends the names of the temporary files of WriteFile and
// WriteUnsynced. A crash can leave them behind.
const TempSuffix = ".tmp"

func replace(fsys FS, name string, data []byte, sync bool) error {
	temp := name + TempSuffix
	err := write(fsys, temp, data, sync)
	if err == nil {
		err = fsys.Rename(temp, name)
	}
	if err != nil {
		_ = fsys.Remove(temp) // best effort; it may not exist
	}
	return err
}

func write(fsys FS, name string, data []byte, sync bool) error {
	f, err := fsys.OpenWrite(name)
	if err != nil {
		return err
	}
	err = f.Truncate(0)
	if err == nil && len(data) > 0 {
		_, err = f.WriteAt(data, 0)
	}
	if err == nil && sync {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

// Exists reports whether Stat succeeds for name.
func Exists(fsys FS, name string) bool {
	_, err := fsys.Stat(name)
	return err == nil
}

func parent(name string) string { return path.Dir(path.Clean(name)) }
