package watch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// resolution records how a path resolves, and thus where a change can affect its
// content.
type resolution struct {
	names map[string]bool        // absolute paths of the file and the links leading to it
	dirs  map[string]os.FileInfo // the directories that contain names
	file  os.FileInfo            // nil if the file does not exist
	ctime unix.Timespec          // of file
	links []string               // in the order followed
}

// maxLinks is the kernel's limit on symbolic links in one path.
const maxLinks = 40

// resolve walks path. If a component is missing, it stops at the directory where that
// component would be created.
func resolve(path string) resolution {
	r := resolution{names: map[string]bool{}, dirs: map[string]os.FileInfo{}}
	path, err := filepath.Abs(path)
	if err != nil {
		return r
	}
	at, rest := "/", parts(path)
	for len(rest) > 0 {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		switch {
		case err != nil:
			r.add(at, next)
			return r
		case info.Mode()&os.ModeSymlink != 0:
			r.add(at, next)
			r.links = append(r.links, next)
			target, err := os.Readlink(next)
			if err != nil || len(r.links) > maxLinks {
				return r
			}
			if filepath.IsAbs(target) {
				at = "/"
			}
			rest = slices.Concat(parts(target), rest)
		case len(rest) == 0:
			r.add(at, next)
			r.file = info
			var stat unix.Stat_t
			if unix.Lstat(next, &stat) == nil {
				r.ctime = stat.Ctim
			}
		default:
			at = next
		}
	}
	return r
}

// add records that name in dir must be watched.
func (r *resolution) add(dir, name string) {
	r.names[name] = true
	if info, err := os.Stat(dir); err == nil {
		r.dirs[dir] = info
	}
}

// same reports whether both have the same names in the same directory inodes, so that
// they need the same watches.
func (r resolution) same(o resolution) bool {
	if len(r.names) != len(o.names) || len(r.dirs) != len(o.dirs) {
		return false
	}
	for name := range r.names {
		if !o.names[name] {
			return false
		}
	}
	for dir, info := range r.dirs {
		if before, ok := o.dirs[dir]; !ok || !os.SameFile(info, before) {
			return false
		}
	}
	return true
}

// changed reports whether the file's existence, inode, size or times differ. A new file can get
// the inode number of a removed one, and a copy can keep the modification time, but no program sets ctime.
func (r resolution) changed(o resolution) bool {
	if r.file == nil || o.file == nil {
		return (r.file == nil) != (o.file == nil)
	}
	sameTimes := r.file.ModTime().Equal(o.file.ModTime()) && r.ctime == o.ctime
	return !os.SameFile(r.file, o.file) || r.file.Size() != o.file.Size() || !sameTimes
}

// parts splits a path. It keeps "..", because the preceding component may be a link.
func parts(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(s string) bool { return s == "" || s == "." })
}

// Links returns the symbolic links followed in resolving path, in order.
func Links(path string) []string { return resolve(path).links }
