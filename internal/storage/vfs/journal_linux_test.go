package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

// fakeSystem returns /proc and /sys of a machine whose device 8:17 is sdb1.
func fakeSystem(release, mount, ext4Options string) fstest.MapFS {
	mounts := "20 1 8:1 / / rw - xfs /dev/sda1 rw\n31 20 8:17 / /my\\040data rw shared:5 - " + mount + "\n"
	return fstest.MapFS{
		"proc/sys/kernel/osrelease": {Data: []byte(release + "\n")},
		"proc/self/mountinfo":       {Data: []byte(mounts)},
		"proc/fs/ext4/sdb1/options": {Data: []byte(ext4Options)},
		"proc/fs/jbd2/sdb1-8":       {Mode: fs.ModeDir},
		"proc/fs/jbd2/sdb12-8":      {Mode: fs.ModeDir},
		"sys/dev/block/8:17":        {Data: []byte("../../devices/pci0/block/sdb/sdb1"), Mode: fs.ModeSymlink},
	}
}

func TestOnlyKnownSystemsHaveAJournal(t *testing.T) {
	for _, tt := range []struct{ release, mount, ext4, want string }{
		{"6.1.0-18-amd64", "ext4 /dev/sdb1 rw", "rw\ndata=ordered\n", ""},
		{"5.4.0", "ext4 /dev/sdb1 rw,data=writeback", "rw\ndata=writeback\n", ""},
		{"10.0", "xfs /dev/sdb1 rw,inode64,logdev=/dev/sdc", "", ""},
		{"6.1.0", "ext4 /dev/sdb1 rw", "rw\nbarrier\n", "no journal"},
		{"6.1.0", "ext4 /dev/sdb1 rw", "rw\ndata=journal\n", "data=journal"},
		{"6.1.0", "xfs /dev/sdb1 rw,rtdev=/dev/sdc", "", "realtime"},
		{"4.4.0", "ext4 /dev/sdb1 rw", "data=ordered\n", "older"}, // gVisor
		{"5.3.18", "xfs /dev/sdb1 rw", "", "older"},
		{"unknown", "xfs /dev/sdb1 rw", "", "older"},
		{"6.1.0", "ext2 /dev/sdb1 rw", "", "is ext2"},
		{"6.1.0", "overlay overlay rw,upperdir=/u", "", "is overlay"},
		{"6.1.0", "btrfs /dev/sdb1 rw", "", "is btrfs"},
		{"6.1.0", "fuse.xfs xfs rw", "", "is fuse.xfs"},
		{"6.1.0", "nfs4  rw", "", "is nfs4"},
		{"6.1.0", "xfs", "", "no mount"},
	} {
		err := checkJournal(fakeSystem(tt.release, tt.mount, tt.ext4), "8:17", func() error { return nil })
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
	if checkJournal(fstest.MapFS{}, "8:17", nil) == nil {
		t.Error("a system without /proc was accepted")
	}
}

func TestExt4WithFastCommitsHasNoJournal(t *testing.T) {
	const unused = "fc stats:\n0 commits\n0 ineligible\n0 numblks\n"
	for afterCommit, accepted := range map[string]bool{
		unused: true,
		"fc stats:\n10 commits\n0 ineligible\n10 numblks\n": false,
		"fc stats:\n0 commits\n1 ineligible\n0 numblks\n":   false, // the first fsync after a mount
		"another format": false,
	} {
		system := fakeSystem("6.1.0", "ext4 /dev/sdb1 rw", "data=ordered\n")
		stats := &fstest.MapFile{Data: []byte(unused)}
		system["proc/fs/ext4/sdb1/fc_info"] = stats
		err := checkJournal(system, "8:17", func() error {
			stats.Data = []byte(afterCommit)
			return nil
		})
		if (err == nil) != accepted {
			t.Errorf("%q: got %v, want accepted=%t", afterCommit, err, accepted)
		}
	}
}

func TestExternalExt4JournalIsNotShared(t *testing.T) {
	system := fakeSystem("6.1.0", "ext4 /dev/sdb1 rw", "data=ordered\n")
	delete(system, "proc/fs/jbd2/sdb1-8")
	system["proc/fs/jbd2/sdc"] = &fstest.MapFile{Mode: fs.ModeDir}
	if err := checkJournal(system, "8:17", func() error { return nil }); !strings.Contains(fmt.Sprint(err), "another device") {
		t.Errorf("got %v, want the external journal to be rejected", err)
	}
}

func FuzzFindMount(f *testing.F) {
	f.Add("31 20 8:17 / /data rw - xfs /dev/sdb1 rw\n")
	f.Fuzz(func(t *testing.T, mounts string) {
		_, _, err := findMount(fstest.MapFS{"proc/self/mountinfo": {Data: []byte(mounts)}}, "8:17")
		if err == nil && !strings.Contains(mounts, " 8:17") {
			t.Errorf("found 8:17 in %q", mounts)
		}
	})
}

// uncheckedJournal works on any file system. Only the power cut tests see what it makes durable.
func uncheckedJournal(t *testing.T, files int) (*osJournal, []File) {
	dir := t.TempDir()
	var opened []File
	for i := range files + 1 {
		f, err := OS().OpenWrite(filepath.Join(dir, fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		opened = append(opened, f)
	}
	marker := opened[files].(osFile).File
	system, err := fileSystemOf(marker)
	if err != nil {
		t.Fatal(err)
	}
	return &osJournal{marker, system}, opened[:files]
}

func TestJournalReportsErrorsByFile(t *testing.T) {
	const broken = writeWindow + 1
	j, files := uncheckedJournal(t, broken+2)
	files[broken].Close()
	for i, err := range j.Write(files) {
		if (err != nil) != (i == broken) {
			t.Errorf("file %d: got %v", i, err)
		}
	}
}

func TestCommitUsesTheMarkerOrElseEachFile(t *testing.T) {
	j, files := uncheckedJournal(t, 2)
	files[1].Close()
	old := time.Unix(1, 0)
	if err := errors.Join(os.Chtimes(j.marker.Name(), old, old), j.Commit(files)); err != nil {
		t.Fatal(err)
	}
	if modified, err := OS().ModTime(j.marker.Name()); err != nil || modified.Equal(old) {
		t.Errorf("the marker has the time %v and the error %v, want a new time", modified, err)
	}
	j.marker.Close()
	if intact, broken := j.Commit(files[:1]), j.Commit(files); intact != nil || broken == nil {
		t.Errorf("without the marker: got %v and %v, want an error only for the closed file", intact, broken)
	}
}

func TestJournalCoversOnlyItsFileSystem(t *testing.T) {
	j, files := uncheckedJournal(t, 1)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/proc/self/stat", link); err != nil {
		t.Fatal(err)
	}
	elsewhere, err := OS().Open(link)
	if err != nil {
		t.Fatal(err)
	}
	defer elsewhere.Close()
	if !j.Covers(files[0]) || j.Covers(elsewhere) || j.Covers(&memoryFile{}) {
		t.Error("want only the file beside the marker to be covered")
	}
}

func TestJournalChecksTheTypeOfTheFileSystem(t *testing.T) {
	j, files := uncheckedJournal(t, 1)
	j.system.kind++
	if j.Covers(files[0]) {
		t.Error("a file with the same device and another type is covered")
	}
	marker, err := os.Open("/proc/version") // an emulator replaces some files of /proc/self
	must(t, err)
	defer marker.Close()
	if err := (&osJournal{marker: marker}).probe(); err == nil || !strings.Contains(err.Error(), "type 0x9fa0") {
		t.Errorf("got %v, want an error with the type of procfs", err)
	}
}
