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
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

func TestWarnsIfSyncsReachNoDisk(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	binary, disk := harness.Binary(t), mountVolume(t, "ext4")
	mount := func(kind, options string) string {
		dir := t.TempDir()
		harness.Must(t, unix.Mount(kind, dir, kind, 0, options))
		t.Cleanup(func() { harness.Eventually(t, func() error { return unix.Unmount(dir, 0) }) })
		return dir
	}
	overlay := func(name string) (options string) {
		for _, layer := range []string{"lowerdir", "upperdir", "workdir"} {
			dir := filepath.Join(disk.Dir, name+layer)
			harness.Must(t, os.Mkdir(dir, 0o700))
			options += fmt.Sprintf("%s=%s,", layer, dir)
		}
		return options
	}
	for dir, want := range map[string]string{
		disk.Dir:                       "",
		mount("overlay", overlay("a")): "",
		mount("overlay", overlay("b")+"volatile"): "a volatile overlay",
		mount("tmpfs", ""):                        "tmpfs",
	} {
		b := harness.NewBroker(binary, filepath.Join(dir, "data"))
		b.Run(t)
		harness.Must(t, b.Stop())
		if warned := strings.Contains(b.Output(), want+", so nothing in it survives"); warned != (want != "") {
			t.Errorf("want a warning about %q, or none if that is empty; got:\n%s", want, b.Output())
		}
	}
}
