package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"kaasd/internal/storage/control"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// entry is one file to copy. Its paths are relative to the data directory.
type entry struct {
	Name     string    `json:"name"`
	Source   string    `json:"source"` // where to read it
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"` // retention uses it for records without timestamps
}

// snapshot is the state of a data directory at a cut. Its maps are keyed by relative path.
type snapshot struct {
	dir string

	mu        sync.Mutex
	preserved map[string]func() // runs link once; nil after the walk
	entries   []entry
	frozen    map[string]int64 // by current name, the bytes that must not change
	err       error
}

// snapshot cuts, and returns the files at the cut. The caller must call release, even after
// an error.
func (f *FS) snapshot(ctx context.Context) (*snapshot, error) {
	if err := os.Mkdir(filepath.Join(f.dir, control.SnapshotDir), 0o700); err != nil {
		return nil, err
	}
	s := &snapshot{dir: f.dir, preserved: map[string]func(){}, frozen: map[string]int64{}}
	f.cut(s)
	return s, s.walk(ctx)
}

// release ends a snapshot and frees the files that only it has kept.
func (f *FS) release() error {
	f.cut(nil)
	return os.RemoveAll(filepath.Join(f.dir, control.SnapshotDir))
}

// walk preserves the files that no change has touched.
func (s *snapshot) walk(ctx context.Context) error {
	err := walkFiles(ctx, s.dir, func(name string) error {
		s.preserve(filepath.Join(s.dir, name))
		return s.failure()
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	started := s.preserved
	s.preserved = nil
	s.mu.Unlock()
	for _, link := range started { // a change may still be linking a file
		link()
	}
	return s.failure()
}

// walkFiles visits the relative paths of the files in dir that belong in a backup.
func walkFiles(ctx context.Context, dir string, visit func(name string) error) error {
	top, err := vfs.OS().ReadDir(dir)
	if err != nil {
		return err
	}
	foreign := segment.ForeignEntries(vfs.OS(), dir)
	for _, name := range top {
		names := []string{name}
		if segment.IsPartitionDir(name) && !slices.Contains(foreign, name) {
			if names, err = partitionFiles(dir, name); err != nil {
				return err
			}
		}
		for _, name := range names {
			if !segment.BelongsInBackup(name) {
				continue
			}
			if err := errors.Join(ctx.Err(), visit(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// partitionFiles returns the relative paths in a partition directory, which may be gone.
func partitionFiles(dir, partition string) ([]string, error) {
	names, err := vfs.OS().ReadDir(filepath.Join(dir, partition))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for i := range names {
		names[i] = filepath.Join(partition, names[i])
	}
	return names, err
}

func (s *snapshot) relative(path string) string {
	name, _ := filepath.Rel(s.dir, path) // the store joins every path to dir
	return name
}

// preserve keeps the current state of a file, unless an earlier call has. A failure affects
// only the snapshot.
func (s *snapshot) preserve(path string) {
	if s == nil {
		return
	}
	name := s.relative(path)
	if !segment.BelongsInBackup(name) {
		return
	}
	s.mu.Lock()
	if s.preserved == nil || s.err != nil {
		s.mu.Unlock()
		return
	}
	link := s.preserved[name]
	if link == nil {
		source := filepath.Join(control.SnapshotDir, strconv.Itoa(len(s.preserved)))
		link = sync.OnceFunc(func() { s.fail(s.link(name, source)) })
		s.preserved[name] = link
	}
	s.mu.Unlock()
	link()
}

// link adds a file to the snapshot if it exists.
func (s *snapshot) link(name, source string) error {
	path := filepath.Join(s.dir, name)
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file (stop the broker to back it up)", path)
	}
	if err := os.Link(path, filepath.Join(s.dir, source)); err != nil {
		return fmt.Errorf("%w (a running broker needs hard links within its data directory; otherwise stop it first)", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = append(s.entries, entry{name, source, info.Size(), info.ModTime()})
	s.frozen[name] = info.Size()
	return nil
}

// preserveDir preserves the files in path and returns their paths, if it is a partition directory.
func (s *snapshot) preserveDir(path string) []string {
	if s == nil || !segment.IsPartitionDir(s.relative(path)) {
		return nil
	}
	paths, err := partitionFiles(s.dir, s.relative(path))
	s.fail(err)
	for i := range paths {
		paths[i] = filepath.Join(s.dir, paths[i])
		s.preserve(paths[i])
	}
	return paths
}

// beforeWrite precedes a change of a file from pos on.
func (s *snapshot) beforeWrite(path string, pos int64) {
	if s == nil {
		return
	}
	s.preserve(path)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && pos < s.frozen[s.relative(path)] {
		s.err = fmt.Errorf("the broker has repaired %s during the backup (run the command again)", path)
	}
}

// removed notes that later writes to paths go to other files.
func (s *snapshot) removed(paths ...string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, path := range paths {
		delete(s.frozen, s.relative(path))
	}
}

// renamed notes that a file has replaced another.
func (s *snapshot) renamed(from, to string) {
	if s == nil {
		return
	}
	from, to = s.relative(from), s.relative(to)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.frozen, to)
	if size, ok := s.frozen[from]; ok {
		s.frozen[to] = size
		delete(s.frozen, from)
	}
}

// fail invalidates the snapshot unless err is nil. The first error wins.
func (s *snapshot) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
}

func (s *snapshot) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}
