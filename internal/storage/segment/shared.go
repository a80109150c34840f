package segment

import (
	"fmt"
	"path"
	"slices"
)

// Linkable returns those of a data directory's files that may get a hard link in a backup: the
// sealed segments and their indexes. sizes has the files of one instant, by relative path.
func Linkable(sizes map[string]int64) map[string]bool {
	active := map[string]int64{} // base offsets, by directory
	for name := range sizes {
		dir, file := path.Split(name)
		if base, ok := parseBase(file, logSuffix); ok {
			active[dir] = max(active[dir], base)
		}
	}
	linkable := map[string]bool{}
	for name, size := range sizes {
		dir, file := path.Split(name)
		suffix := path.Ext(file)
		base, ok := parseBase(file, suffix)
		// An empty segment cannot be rolled, so it would get appends if it became the last.
		if ok && slices.Contains(segmentSuffixes, suffix) && base < active[dir] && size > 0 {
			linkable[name] = true
		}
	}
	return linkable
}

// checkShared keeps appends out of a last segment that a backup may have linked while it was
// sealed. It must follow every step of recovery that removes segments.
func (r *recovery) checkShared() (err error) {
	if len(r.list) == 0 {
		return nil
	}
	if last := r.list[len(r.list)-1]; last.size.Load() > 0 {
		last.shared, err = r.fs.Shared(last.logPath)
	}
	return err
}

// shorten cuts the file of a segment at pos. Its other hard links keep their content.
func (r *recovery) shorten(seg *segment, pos int64) error {
	shared, err := r.fs.Shared(seg.logPath)
	if err != nil {
		return err
	}
	if shared && pos == seg.size.Load() {
		return nil // even this would change the modification time
	}
	if shared {
		return r.unshare(seg, pos)
	}
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	return file.Truncate(pos)
}

// unshare replaces the file of a segment with a copy of its first size bytes.
func (r *recovery) unshare(seg *segment, size int64) error {
	if err := r.copyToFile(seg.logPath, seg, 0, size); err != nil {
		return fmt.Errorf("copy %s, which a backup shares, to repair it (no copy is needed once that backup is deleted): %w",
			seg.logPath, err)
	}
	// The open file is the backup's from now on.
	seg.mu.Lock()
	seg.closeFile()
	seg.mu.Unlock()
	seg.files.closed(seg)
	// A power failure must not bring back the old file after writes to the new one were synced.
	return r.fs.SyncDir(r.dir)
}
