package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

const (
	copyThreads   = 4
	syncThreads   = 8
	chunkBytes    = 8 << 20 // copied between two looks at the context
	minChunkBytes = 256 << 10
	chunkTime     = 10 * time.Millisecond
	// lostAndFound is on every new ext4 volume.
	lostAndFound = "lost+found"
)

// destination is a directory that is marked as an incomplete backup.
type destination struct {
	dir     string
	created bool               // it did not exist
	owner   *syscall.Stat_t    // of the source, if root runs the backup
	fsync   func(string) error // of a file or directory
}

// createDestination claims an empty or new directory outside of the data directory, or LinkedDir.
func createDestination(o Options) (*destination, error) {
	dir := filepath.Clean(o.Destination)
	if !o.Link || !isLinkedDir(dir, o.DataDir) {
		if err := checkOutside(dir, o); err != nil {
			return nil, err
		}
	}
	names, err := vfs.OS().ReadDir(dir)
	d := &destination{dir: dir, created: errors.Is(err, fs.ErrNotExist), owner: ownerOf(o.DataDir), fsync: o.fsync}
	if d.created {
		err = vfs.OS().MkdirAll(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("destination: %w", err)
	}
	if i := slices.IndexFunc(names, func(name string) bool { return name != lostAndFound }); i >= 0 {
		if _, err := segment.InUse(vfs.OS(), dir); errors.Is(err, segment.ErrIncompleteBackup) {
			return nil, fmt.Errorf("destination %s holds an incomplete backup (delete it, unless that backup is still running)", dir)
		}
		return nil, fmt.Errorf("destination %s is not empty: it has %s (choose a new directory)", dir, names[i])
	}
	return d, d.markIncomplete()
}

// checkOutside compares files rather than names, because of symbolic links and bind mounts.
func checkOutside(dir string, o Options) error {
	data, err := os.Stat(o.DataDir)
	if err != nil {
		return err
	}
	advice := "choose a directory outside of it, preferably on another disk"
	if o.Link {
		advice = "use " + filepath.Join(o.DataDir, LinkedDir) + ", or a directory outside of it"
	}
	existing := dir
	for !vfs.Exists(vfs.OS(), existing) && existing != filepath.Dir(existing) {
		existing = filepath.Dir(existing)
	}
	var child os.FileInfo
	for path := existing; ; path += "/.." {
		info, err := os.Stat(path)
		if err != nil || child != nil && os.SameFile(info, child) {
			return nil
		}
		if os.SameFile(info, data) {
			return fmt.Errorf("destination %s is inside the data directory %s (%s)", dir, o.DataDir, advice)
		}
		child = info
	}
}

// markIncomplete fails if another backup has claimed the directory first.
func (d *destination) markIncomplete() error {
	name := filepath.Join(d.dir, segment.PropertiesFile)
	f, err := createFile(name)
	if err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	_, err = f.WriteString(segment.IncompleteBackup)
	// A power failure must not keep later files and lose the mark.
	if err = errors.Join(err, d.fsync(name), f.Close(), d.fsync(d.dir)); err != nil {
		d.discard()
	}
	return err
}

func createFile(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
}

// copy copies or links the entries of s, except meta.properties. It adds to copied as it goes, and
// sends the path of each large file to written.
func (d *destination) copy(ctx context.Context, s *source, copied *atomic.Int64, written chan<- string) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(copyThreads)
	sharesDisk := s.broker != nil && sameFileSystem(s.dir, d.dir)
	for _, e := range s.entries {
		if e.Name == segment.PropertiesFile || running.Err() != nil {
			continue
		}
		g.Go(func() error {
			from, to := filepath.Join(s.dir, e.Source), filepath.Join(d.dir, e.Name)
			if s.linked[e.Name] {
				return linkFile(from, to)
			}
			if err := copyFile(running, from, to, e, copied, sharesDisk); err != nil {
				return fmt.Errorf("copy %s: %w", e.Name, err)
			}
			if e.Size >= 1<<20 {
				written <- to
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

func copyFile(ctx context.Context, from, to string, e entry, copied *atomic.Int64, sharesDisk bool) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := vfs.OS().MkdirAll(filepath.Dir(to)); err != nil {
		return err
	}
	out, err := createFile(to)
	if err != nil {
		return err
	}
	step := int64(chunkBytes)
	ranges, writesEarly := vfs.FileOf(out).(vfs.RangeWriter)
	writesEarly = writesEarly && sharesDisk && e.Size > minChunkBytes
	if writesEarly {
		step = minChunkBytes
	}
	for left := e.Size; left > 0 && err == nil; {
		var n int64
		n, err = io.CopyN(out, in, min(left, step)) // in the kernel, where it can
		if err == nil && writesEarly {
			step, err = writeChunk(ranges, e.Size-left, n)
		}
		left -= n
		copied.Add(n)
		if err == nil {
			err = ctx.Err()
		}
	}
	if closeErr := out.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return err
	}
	return os.Chtimes(to, e.Modified, e.Modified)
}

// writeChunk sends a copied range to the disk of a running broker, whose syncs would otherwise wait
// behind the whole file. It returns the size of the next chunk, which the disk writes in about chunkTime.
func writeChunk(file vfs.RangeWriter, pos, size int64) (next int64, err error) {
	start := time.Now()
	err = file.WriteBack(pos, size)
	if time.Since(start) < chunkTime {
		return min(size*2, chunkBytes), err
	}
	return max(size/2, minChunkBytes), err
}

// syncPath syncs a file or a directory.
func syncPath(path string) error { return vfs.OS().SyncDir(path) }

// commit makes all files durable, and then replaces the mark with properties.
func (d *destination) commit(ctx context.Context, properties []byte) error {
	var g errgroup.Group
	g.SetLimit(syncThreads)
	err := filepath.WalkDir(d.dir+"/", func(path string, e fs.DirEntry, err error) error { // the slash follows a link
		if e != nil && e.Name() == lostAndFound {
			return fs.SkipDir
		}
		if err != nil {
			return err
		}
		if d.created || path != d.dir+"/" {
			d.chown(path)
		}
		g.Go(func() error { return d.fsync(path) })
		return ctx.Err()
	})
	if err := errors.Join(err, g.Wait()); err != nil {
		return err
	}
	name := filepath.Join(d.dir, segment.PropertiesFile)
	if err := vfs.WriteFile(vfs.OS(), name, properties); err != nil {
		return err
	}
	d.chown(name)
	if err := d.fsync(d.dir); err != nil || !d.created {
		return err
	}
	return d.fsync(filepath.Dir(d.dir))
}

// chown gives a file to the broker's user, who must be able to write to a restored backup.
func (d *destination) chown(path string) {
	if d.owner == nil {
		return
	}
	var st syscall.Stat_t
	if syscall.Lstat(path, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFREG && st.Nlink > 1 {
		return // it is also the source's file
	}
	_ = os.Lchown(path, int(d.owner.Uid), int(d.owner.Gid)) // some file systems have no owners
}

// discard removes what a failed backup has written. The mark stays unless all else is gone.
func (d *destination) discard() {
	mark := filepath.Join(d.dir, segment.PropertiesFile)
	_ = os.WriteFile(mark, []byte(segment.IncompleteBackup), 0o640) // commit may have replaced it; an empty file is rejected too
	names, err := vfs.OS().ReadDir(d.dir)
	for _, name := range names {
		if name != segment.PropertiesFile && (segment.IsPartitionDir(name) || segment.BelongsInBackup(name)) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(d.dir, name)))
		}
	}
	for _, k := range kinds {
		err = errors.Join(err, os.RemoveAll(k.file(d.dir)))
	}
	if err != nil || syncPath(d.dir) != nil {
		return
	}
	if os.Remove(mark) == nil && d.created {
		_ = os.Remove(d.dir) // fails only if it has other files by now
	}
}
