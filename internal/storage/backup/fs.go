package backup

import (
	"sync"

	"kaasd/internal/storage/vfs"
)

// FS is the operating system's file system, with snapshots of one data directory.
type FS struct {
	vfs.FS
	dir string

	mu      sync.RWMutex // never held during I/O
	current *period
}

var _ vfs.FS = (*FS)(nil)

// period holds the changes that begin between two cuts.
type period struct {
	changes  sync.WaitGroup
	snapshot *snapshot // nil if there is none; its methods then do nothing
}

// NewFS returns the file system for the store in dir.
func NewFS(dir string) *FS { return &FS{FS: vfs.OS(), dir: dir, current: &period{}} }

// begin registers a change, which must call changes.Done on the result.
func (f *FS) begin() *period {
	f.mu.RLock()
	defer f.mu.RUnlock()
	f.current.changes.Add(1)
	return f.current
}

// cut makes later changes preserve their files in s, and waits for the earlier ones.
// Calls must not overlap.
func (f *FS) cut(s *snapshot) {
	f.mu.Lock()
	earlier := f.current
	f.current = &period{snapshot: s}
	f.mu.Unlock()
	earlier.changes.Wait()
}

// OpenWrite implements vfs.FS.
func (f *FS) OpenWrite(name string) (vfs.File, error) {
	p := f.begin()
	defer p.changes.Done()
	// Readers open files too. That is no change, and may overlap an append from before the cut.
	if p.snapshot != nil && !vfs.Exists(f.FS, name) {
		p.snapshot.preserve(name)
	}
	opened, err := f.FS.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	return &file{opened.(osFile), vfs.PageCacheOf(opened), f, name}, nil
}

// Shared implements vfs.FS. A file counts as shared as soon as a snapshot is due to link it.
// Recovery may have removed the later segments since the cut, which still has it as sealed.
func (f *FS) Shared(name string) (bool, error) {
	p := f.begin()
	defer p.changes.Done()
	p.snapshot.preserve(name)
	return f.FS.Shared(name)
}

// Remove implements vfs.FS.
func (f *FS) Remove(name string) error {
	p := f.begin()
	defer p.changes.Done()
	p.snapshot.preserve(name)
	err := f.FS.Remove(name)
	if err == nil {
		p.snapshot.removed(name)
	}
	return err
}

// Rename implements vfs.FS.
func (f *FS) Rename(from, to string) error {
	p := f.begin()
	defer p.changes.Done()
	inside := p.snapshot.preserveDir(from)
	p.snapshot.preserve(from)
	p.snapshot.preserve(to)
	err := f.FS.Rename(from, to)
	if err == nil {
		p.snapshot.removed(inside...)
		p.snapshot.renamed(from, to)
	}
	return err
}

// osFile is a file of vfs.OS. Fetches need its descriptor for sendfile.
type osFile interface {
	vfs.File
	Fd() uintptr
	Name() string
}

type file struct {
	osFile
	vfs.PageCache
	fs   *FS
	name string
}

var _ vfs.RangeWriter = (*file)(nil)

func (f *file) WriteAt(data []byte, pos int64) (int, error) {
	p := f.fs.begin()
	defer p.changes.Done()
	p.snapshot.beforeWrite(f.name, pos)
	return f.osFile.WriteAt(data, pos)
}

func (f *file) Truncate(size int64) error {
	p := f.fs.begin()
	defer p.changes.Done()
	p.snapshot.beforeWrite(f.name, size)
	return f.osFile.Truncate(size)
}

func (f *file) WriteBack(pos, size int64) error {
	if ranges, ok := f.osFile.(vfs.RangeWriter); ok {
		return ranges.WriteBack(pos, size)
	}
	return nil
}
