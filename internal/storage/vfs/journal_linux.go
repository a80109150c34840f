package vfs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// writeWindow bounds the files of one Journal.Write in the disk's queue, where other requests
// wait behind them.
const writeWindow = 64

// osJournal shares a flush on ext4 and XFS.
//
// On both, fdatasync takes two steps. It writes the file's pages and waits for them, which
// also puts the new size and extents in the journal. Then it commits the journal up to that
// entry and flushes the disk. Only the first step depends on the file:
//
//  1. Write takes the first step for each file with sync_file_range. That reports a failed write
//     for the file, as fdatasync does. By itself it makes nothing durable.
//  2. Commit sets the timestamps of the marker file. That journal entry follows those of step 1.
//  3. It fsyncs the marker. The journal commits in order, so this commits the entries of step 1
//     too, and the flush covers their data.
//
// POSIX promises none of this, so checkJournal admits only the systems that are known to work so.
type osJournal struct {
	marker *os.File
	system fileSystem
}

func (osFS) OpenJournal(name string) (Journal, error) {
	marker, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoJournal, err)
	}
	j := &osJournal{marker: marker}
	if err := j.probe(); err != nil {
		marker.Close()
		return nil, fmt.Errorf("%w: %w", ErrNoJournal, err)
	}
	return j, nil
}

// probe checks the system, and tries the calls that a sandbox may reject. Later, such an error
// would look like a failed write.
func (j *osJournal) probe() (err error) {
	if j.system, err = fileSystemOf(j.marker); err != nil {
		return err
	}
	if kind := j.system.kind; kind != unix.EXT4_SUPER_MAGIC && kind != unix.XFS_SUPER_MAGIC {
		return fmt.Errorf("the file system is not ext4 or XFS (statfs reports type %#x)", kind)
	}
	device := fmt.Sprintf("%d:%d", unix.Major(j.system.device), unix.Minor(j.system.device))
	commit := func() error { return cmp.Or(j.touch(), fsync(j.marker)) }
	if err := checkJournal(os.DirFS("/"), device, commit); err != nil {
		return err
	}
	return cmp.Or(writePages(osFile{j.marker}, unix.SYNC_FILE_RANGE_WAIT_BEFORE), j.touch())
}

// checkJournal returns why the files on a device, given as major:minor, cannot share a flush.
// root has /proc and /sys. commit syncs a changed file on the device.
func checkJournal(root fs.FS, device string, commit func() error) error {
	release, err := fs.ReadFile(root, "proc/sys/kernel/osrelease")
	if err != nil {
		return err
	}
	// Before 5.2, sync_file_range may skip pages. 5.4 is the first long-term release after that.
	var major, minor int
	if _, err := fmt.Sscanf(string(release), "%d.%d", &major, &minor); err != nil || slices.Compare([]int{major, minor}, []int{5, 4}) < 0 {
		return fmt.Errorf("kernel %s is older than 5.4", strings.TrimSpace(string(release)))
	}
	kind, options, err := findMount(root, device)
	if err != nil {
		return err
	}
	switch kind {
	case "ext4":
		return checkExt4(root, device, commit)
	case "xfs":
		if strings.Contains(options, "rtdev=") { // an fsync of the marker would not flush that device
			return errors.New("XFS has a realtime device")
		}
		return nil
	}
	return fmt.Errorf("the file system is %s, not ext4 or XFS", kind)
}

// findMount returns the type and the options of the file system on a device.
func findMount(root fs.FS, device string) (kind, options string, err error) {
	mounts, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil {
		return "", "", err
	}
	for line := range strings.Lines(string(mounts)) {
		mount, system, _ := strings.Cut(strings.TrimSpace(line), " - ")
		ids, described := strings.Split(mount, " "), strings.Split(system, " ")
		if len(ids) > 2 && ids[2] == device && len(described) == 3 {
			return described[0], described[2], nil
		}
	}
	return "", "", fmt.Errorf("no mount has the device %s", device)
}

// checkExt4 requires a journal on the same device, which every fsync commits as a whole. Without
// a journal, only its own fsync writes a file's inode.
func checkExt4(root fs.FS, device string, commit func() error) error {
	link, err := fs.ReadLink(root, "sys/dev/block/"+device)
	if err != nil {
		return err
	}
	name := path.Base(link)
	raw, err := fs.ReadFile(root, path.Join("proc/fs/ext4", name, "options")) // mountinfo omits defaults
	if err != nil {
		return err
	}
	options := strings.Fields(string(raw))
	if !slices.Contains(options, "data=ordered") && !slices.Contains(options, "data=writeback") {
		return errors.New("ext4 has no journal, or has data=journal")
	}
	// The commit of an external journal need not flush the device that has the data. An internal
	// one is named after the device and its inode.
	if internal, _ := fs.Glob(root, "proc/fs/jbd2/"+name+"-*"); len(internal) == 0 {
		return errors.New("ext4 has its journal on another device")
	}
	if err := commit(); err != nil {
		return err
	}
	return checkFullCommits(root, name)
}

// checkFullCommits rejects ext4's fast_commit, where an fsync writes a separate record that is
// only promised to cover its own file. No mount option shows that feature, but it counts each
// fsync as a fast commit or as ineligible for one. So the device must have had an fsync.
func checkFullCommits(root fs.FS, name string) error {
	stats, err := fs.ReadFile(root, path.Join("proc/fs/ext4", name, "fc_info"))
	if errors.Is(err, fs.ErrNotExist) { // before Linux 5.10
		return nil
	}
	if err != nil {
		return err
	}
	lines := strings.Split(string(stats), "\n")
	if !slices.Contains(lines, "0 commits") || !slices.Contains(lines, "0 ineligible") {
		return errors.New("ext4 may have fast_commit: its fc_info counts commits")
	}
	return nil
}

// descriptor is a file of the operating system.
type descriptor interface {
	Fd() uintptr
	Name() string
}

// fileSystem identifies where a file is. The device alone does not: before Linux 5.6, an overlay can
// report that of its upper layer. On an overlay, sync_file_range succeeds and writes nothing.
type fileSystem struct {
	device uint64
	kind   int64 // the magic number of statfs
}

func fileSystemOf(f descriptor) (fileSystem, error) {
	var file unix.Stat_t
	var system unix.Statfs_t
	err := cmp.Or(
		fileCall("fstat", f, func(fd int) error { return unix.Fstat(fd, &file) }),
		fileCall("fstatfs", f, func(fd int) error { return unix.Fstatfs(fd, &system) }),
	)
	return fileSystem{device: uint64(file.Dev), kind: int64(system.Type)}, err
}

func (j *osJournal) Covers(f File) bool {
	d, ok := f.(descriptor)
	if !ok {
		return false
	}
	system, err := fileSystemOf(d)
	return err == nil && system == j.system
}

func (j *osJournal) Write(files []File) []error {
	errs := make([]error, len(files))
	started := 0
	for i, f := range files {
		for ; started < min(i+writeWindow, len(files)); started++ {
			errs[started] = writePages(files[started], unix.SYNC_FILE_RANGE_WRITE)
		}
		// Only all three flags together write every page that is dirty now.
		errs[i] = cmp.Or(errs[i], writePages(f, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT))
	}
	return errs
}

func (j *osJournal) Commit(files []File) error {
	if j.touch() == nil {
		return fsync(j.marker)
	}
	// The marker may have lost its permissions, which harms no other file.
	for _, f := range files {
		if err := fsync(f.(descriptor)); err != nil {
			return err
		}
	}
	return nil
}

// touch sets the marker's timestamps to now. Unlike a write, that always makes a journal entry.
func (j *osJournal) touch() error {
	return fileCall("utimensat", j.marker, func(fd int) error {
		// The wrappers of package unix need a path, which may name another file by now.
		if _, _, errno := unix.Syscall6(unix.SYS_UTIMENSAT, uintptr(fd), 0, 0, 0, 0, 0); errno != 0 {
			return errno
		}
		return nil
	})
}

func (j *osJournal) Close() error { return j.marker.Close() }

// writePages calls sync_file_range for a whole file.
func writePages(f File, flags int) error {
	return fileCall("sync_file_range", f.(descriptor), func(fd int) error { return unix.SyncFileRange(fd, 0, 0, flags) })
}

// fsync also commits timestamps and names, unlike File.Sync.
func fsync(f descriptor) error { return fileCall("fsync", f, sysFsync) }
