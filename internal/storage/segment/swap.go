package segment

import (
	"path"
	"slices"
	"strings"

	"kaasd/internal/storage/vfs"
)

const (
	cleanedSuffix = ".cleaned"
	swapSuffix    = ".swap"
)

// swap is the replacement of the segments with the offsets [base, next) by one
// cleaned segment. The package comment lists its steps.
type swap struct {
	fs         vfs.FS
	dir        string
	base, next int64
}

func (s swap) logPath() string     { return path.Join(s.dir, baseName(s.base)+logSuffix) }
func (s swap) cleanedPath() string { return s.logPath() + cleanedSuffix }
func (s swap) swapName() string    { return baseName(s.base) + "-" + baseName(s.next) + swapSuffix }
func (s swap) swapPath() string    { return path.Join(s.dir, s.swapName()) }

// findSwap returns the unfinished swap among the names in dir. There is at most one.
func findSwap(fsys vfs.FS, dir string, names []string) (swap, bool) {
	for _, name := range names {
		first, second, _ := strings.Cut(name, "-")
		base, hasBase := parseBase(first, "")
		if next, hasNext := parseBase(second, swapSuffix); hasBase && hasNext && name == (swap{base: base, next: next}).swapName() {
			return swap{fsys, dir, base, next}, true
		}
	}
	return swap{}, false
}

// obsoletes reports whether the swap makes a file obsolete. That includes all
// earlier snapshots, whose open transactions may have lost their markers.
func (s swap) obsoletes(name string) bool {
	suffix := path.Ext(name)
	offset, ok := parseBase(name, suffix)
	replaced := offset >= s.base && slices.Contains(segmentSuffixes, suffix)
	return ok && offset < s.next && (replaced || suffix == snapshotSuffix)
}

// finish makes the .swap file durable, removes the files that it obsoletes and
// renames it into place. It can be repeated after a failure or a crash.
func (s swap) finish() error {
	if err := s.fs.SyncDir(s.dir); err != nil {
		return err
	}
	names, err := s.fs.ReadDir(s.dir)
	if err != nil || !slices.Contains(names, s.swapName()) {
		return err
	}
	for _, name := range names {
		if s.obsoletes(name) {
			if err := s.fs.Remove(path.Join(s.dir, name)); err != nil {
				return err
			}
		}
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return err
	}
	if err := s.fs.Rename(s.swapPath(), s.logPath()); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}
