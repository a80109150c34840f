package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// The ioctl that "xfs_io -x -c shutdown" calls. ext4 has the same one, and so has btrfs in recent kernels.
const (
	shutdownRequest = 0x8004587d // XFS_IOC_GOINGDOWN, EXT4_IOC_SHUTDOWN
	noLogFlush      = 2          // write neither data nor the journal
)

// Volume is a file system in an image file of the test.
type Volume struct {
	Image string
	Dir   string // the mount point

	format  Format
	mounted bool
}

// Format says how a Volume is made and mounted.
type Format struct {
	Kind  string // "ext4", "xfs" or "btrfs"
	Mkfs  string // further arguments, separated by spaces
	Mount string // further options, separated by commas
}

// MountVolume is MountFormat with the default options.
func MountVolume(t testing.TB, kind string) *Volume {
	t.Helper()
	return MountFormat(t, Format{Kind: kind})
}

// MountFormat mounts a new file system until the test ends, or skips the test.
func MountFormat(t testing.TB, format Format) *Volume {
	t.Helper()
	return MountImage(t, format, filepath.Join(t.TempDir(), "image"), 2<<30)
}

// MountImage is MountFormat with the name and the size in bytes of the new image.
func MountImage(t testing.TB, format Format, image string, size int64) *Volume {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system image needs root")
	}
	v := &Volume{format: format, Image: image, Dir: filepath.Join(t.TempDir(), "mount")}
	Must(t, os.Mkdir(v.Dir, 0o700))
	Must(t, os.WriteFile(v.Image, nil, 0o600))
	Must(t, os.Truncate(v.Image, size)) // sparse
	Eventually(t, func() error {
		out, err := Command("mkfs."+format.Kind, append(strings.Fields(format.Mkfs), "-q", v.Image)...).CombinedOutput()
		// mkfs.btrfs looks at every loop device, and that of another test may go away meanwhile.
		if err != nil && !strings.Contains(string(out), "cannot check mount status") {
			t.Fatalf("mkfs.%s: %v\n%s", format.Kind, err, out)
		}
		return err
	})
	if err := v.Mount(); err != nil {
		t.Skipf("this machine cannot mount an image: %v", err)
	}
	t.Cleanup(func() { Eventually(t, v.Unmount) })
	return v
}

// Mount mounts the volume again after Unmount.
func (v *Volume) Mount() error {
	if out, err := Command("mount", "-t", v.format.Kind, "-o", "loop,"+v.format.Mount, v.Image, v.Dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	v.mounted = true
	return nil
}

// Unmount also releases the loop device.
func (v *Volume) Unmount() error {
	if !v.mounted {
		return nil
	}
	if err := unix.Unmount(v.Dir, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", v.Dir, err)
	}
	v.mounted = false
	return nil
}

// CheckHolds fails unless f is on a loop device whose backing file is the volume's image.
func (v *Volume) CheckHolds(f *os.File) error {
	device, err := BlockDevice(f)
	if err != nil {
		return err
	}
	backing, err := os.ReadFile(device + "/loop/backing_file")
	if err != nil {
		return fmt.Errorf("%s is not on a loop device: %w", f.Name(), err)
	}
	got, err := os.Stat(strings.TrimSuffix(string(backing), "\n"))
	if err != nil {
		return err
	}
	want, err := os.Stat(v.Image)
	if err != nil {
		return err
	}
	if !os.SameFile(got, want) {
		return fmt.Errorf("%s is on %q, not on the test's image %s", f.Name(), backing, v.Image)
	}
	return nil
}

// ShutDown makes the file system fail all calls until it is mounted again, and discards what it has not written.
func (v *Volume) ShutDown() error {
	root, err := os.Open(v.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	// Without the mount, the ioctl would stop the file system of the machine.
	if err := v.CheckHolds(root); err != nil {
		return err
	}
	return unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, noLogFlush)
}

// BlockDevice returns the directory under /sys of the device that holds f.
func BlockDevice(f *os.File) (string, error) {
	var stat unix.Statx_t
	if err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_MNT_ID, &stat); err != nil {
		return "", err
	}
	mounts, err := procfs.GetMounts()
	if err != nil {
		return "", err
	}
	for _, m := range mounts {
		// The device number of a file on btrfs is that of its subvolume.
		if uint64(m.MountID) == stat.Mnt_id && m.FSType == "btrfs" {
			return "/sys/class/block/" + filepath.Base(m.Source), nil
		}
	}
	return fmt.Sprintf("/sys/dev/block/%d:%d", stat.Dev_major, stat.Dev_minor), nil
}

// DiskRequests counts what a block device has completed.
type DiskRequests struct{ Writes, Flushes int64 }

// CountDiskRequests returns the totals of the device that holds dir.
func CountDiskRequests(t testing.TB, dir string) DiskRequests {
	t.Helper()
	f, err := os.Open(dir)
	Must(t, err)
	defer f.Close()
	device, err := BlockDevice(f)
	Must(t, err)
	stat, err := os.ReadFile(device + "/stat")
	Must(t, err)
	field := func(i int) int64 {
		n, err := strconv.ParseInt(strings.Fields(string(stat))[i], 10, 64)
		Must(t, err)
		return n
	}
	return DiskRequests{Writes: field(4), Flushes: field(15)} // see the kernel's Documentation/block/stat.rst
}
