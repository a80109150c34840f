//go:build e2e && linux

package powercut

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// volume is a harness.Volume whose power can be cut.
type volume struct{ *harness.Volume }

// mountVolume mounts a new file system until the test ends, or skips the test.
func mountVolume(t *testing.T, kind string) *volume {
	soak.Only(t)
	return &volume{harness.MountVolume(t, kind)}
}

// cutPower discards what has not been written to the image. No file may be open.
func (v *volume) cutPower(t *testing.T) {
	t.Helper()
	v.shutDown(t)
	v.remount(t)
}

// shutDown skips the test on a kernel that cannot shut down btrfs.
func (v *volume) shutDown(t *testing.T) {
	t.Helper()
	err := v.ShutDown()
	if errors.Is(err, unix.ENOTTY) {
		t.Skipf("this kernel cannot shut down the file system: %v", err)
	}
	harness.Must(t, err)
}

// remount empties the page cache of the volume. No file may be open.
func (v *volume) remount(t *testing.T) {
	t.Helper()
	v.detach(t)
	harness.Must(t, v.Mount())
}

// detach returns when nothing can write to the image.
func (v *volume) detach(t *testing.T) {
	t.Helper()
	harness.Eventually(t, v.Unmount) // a process that another test is starting can hold our descriptor
	// A new mount namespace of any program keeps the file system, and mount would return it as it is.
	harness.Eventually(t, func() error {
		if device := harness.Run(t, harness.Command("losetup", "--associated", v.Image)); strings.TrimSpace(device) != "" {
			return fmt.Errorf("the image is still attached: %s", device)
		}
		return nil
	})
}

// It calls only the check, so that a fault in it shuts nothing down.
func TestVolumeRecognizesOnlyItsOwnImage(t *testing.T) {
	for _, kind := range []string{"ext4", "btrfs"} { // which names its device in another way
		t.Run(kind, func(t *testing.T) { checkOnlyOwnImage(t, mountVolume(t, kind), mountVolume(t, kind)) })
	}
}

func checkOnlyOwnImage(t *testing.T, v, other *volume) {
	for dir, want := range map[string]bool{v.Dir: true, other.Dir: false, filepath.Dir(v.Dir): false} {
		f, err := os.Open(dir)
		harness.Must(t, err)
		if err := v.CheckHolds(f); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted=%t", dir, err, want)
		}
		harness.Must(t, f.Close())
	}
}
