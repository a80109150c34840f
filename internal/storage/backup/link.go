package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// LinkedDir is the one destination inside the data directory that a linked backup may have.
// Hard links cannot leave a mount, and a data directory is often all of one.
const LinkedDir = ".linked"

func isLinkedDir(dir, dataDir string) bool {
	info, err := os.Lstat(dir)
	isSymlink := err == nil && info.Mode()&fs.ModeSymlink != 0
	return filepath.Base(dir) == LinkedDir && !isSymlink && sameFile(filepath.Dir(dir), dataDir)
}

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

func sameFileSystem(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}

// checkLinks tries a link. A destination that takes none would otherwise work until the first
// segment is sealed.
func (d *destination) checkLinks(dataDir string) error {
	probe := filepath.Join(d.dir, "link"+vfs.TempSuffix)
	err := os.Link(filepath.Join(dataDir, segment.PropertiesFile), probe)
	if err == nil {
		return os.Remove(probe)
	}
	if errors.Is(err, syscall.EXDEV) {
		return fmt.Errorf("destination %s is not on the mount of the data directory, so it cannot share files (use %s, or make a full copy)",
			d.dir, filepath.Join(dataDir, LinkedDir))
	}
	return fmt.Errorf("%w (a linked backup needs the broker's user or root, and a file system with hard links)", err)
}

// selectLinks chooses the entries to link, and returns their size.
func (s *source) selectLinks() (bytes int64) {
	sizes := map[string]int64{}
	for _, e := range s.entries {
		sizes[e.Name] = e.Size
	}
	s.linked = segment.Linkable(sizes)
	for name := range s.linked {
		bytes += sizes[name]
	}
	return bytes
}

func linkFile(from, to string) error {
	if err := vfs.OS().MkdirAll(filepath.Dir(to)); err != nil {
		return err
	}
	// A link to a symbolic link would not keep the file that it names.
	target, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	return os.Link(target, to)
}
