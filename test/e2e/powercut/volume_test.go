//go:build e2e && linux

package powercut

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
)

// The ioctl that "xfs_io -x -c shutdown" calls. ext4 has the same one.
const (
	shutdownRequest = 0x8004587d // XFS_IOC_GOINGDOWN, EXT4_IOC_SHUTDOWN
	noLogFlush      = 2          // write neither data nor the journal
)

// volume is a file system in an image file of the test.
type volume struct {
	kind, image, dir string
	mounted          bool
}

// mountVolume mounts a new file system until the test ends, or skips the test.
func mountVolume(t *testing.T, kind string) *volume {
	harness.SoakOnly(t)
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system image needs root")
	}
	temp := t.TempDir()
	v := &volume{kind: kind, image: filepath.Join(temp, "image"), dir: filepath.Join(temp, "mount")}
	harness.Must(t, os.Mkdir(v.dir, 0o700))
	harness.Must(t, os.WriteFile(v.image, nil, 0o600))
	harness.Must(t, os.Truncate(v.image, 1<<30)) // sparse
	harness.Run(t, harness.Command("mkfs."+kind, "-q", v.image))
	if err := v.mount(); err != nil {
		t.Skipf("this machine cannot mount an image: %v", err)
	}
	t.Cleanup(func() { harness.Must(t, v.unmount()) })
	return v
}

func (v *volume) mount() error {
	if out, err := harness.Command("mount", "-t", v.kind, "-o", "loop", v.image, v.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	v.mounted = true
	return nil
}

// unmount also releases the loop device.
func (v *volume) unmount() error {
	if !v.mounted {
		return nil
	}
	if err := unix.Unmount(v.dir, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", v.dir, err)
	}
	v.mounted = false
	return nil
}

// checkHolds fails unless f is on a loop device whose backing file is the volume's image.
func (v *volume) checkHolds(f *os.File) error {
	var stat unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &stat); err != nil {
		return err
	}
	device := fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev))
	backing, err := os.ReadFile(device + "/loop/backing_file")
	if err != nil {
		return fmt.Errorf("%s is not on a loop device: %w", f.Name(), err)
	}
	got, err := os.Stat(strings.TrimSuffix(string(backing), "\n"))
	if err != nil {
		return err
	}
	want, err := os.Stat(v.image)
	if err != nil {
		return err
	}
	if !os.SameFile(got, want) {
		return fmt.Errorf("%s is on %q, not on the test's image %s", f.Name(), backing, v.image)
	}
	return nil
}

func (v *volume) shutDown() error {
	root, err := os.Open(v.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	// Without the mount, the ioctl would stop the file system of the machine.
	if err := v.checkHolds(root); err != nil {
		return err
	}
	return unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, noLogFlush)
}

// cutPower discards what has not been written to the image. No file may be open.
func (v *volume) cutPower(t *testing.T) {
	t.Helper()
	harness.Must(t, v.shutDown())
	harness.Eventually(t, v.unmount) // a process that another test is starting can hold our descriptor
	harness.Must(t, v.mount())
}

// It calls only the check, so that a fault in it shuts nothing down.
func TestVolumeRecognizesOnlyItsOwnImage(t *testing.T) {
	v, other := mountVolume(t, "ext4"), mountVolume(t, "ext4")
	for dir, want := range map[string]bool{v.dir: true, other.dir: false, filepath.Dir(v.dir): false} {
		f, err := os.Open(dir)
		harness.Must(t, err)
		if err := v.checkHolds(f); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted=%t", dir, err, want)
		}
		harness.Must(t, f.Close())
	}
}
