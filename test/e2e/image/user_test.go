//go:build e2e && linux

package image

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// unprivileged is an environment variable. It is set if the tests are root only in a user namespace.
const unprivileged = "IMAGE_TEST_UNPRIVILEGED"

// Podman writes to /run and /dev/shm even if its store is elsewhere, and crun rejects a mix of cgroup versions.
const setUpNamespaces = `for dir in /run /dev/shm /sys/fs/cgroup; do mount -t tmpfs tmpfs $dir; done
mount -t cgroup2 -o ro cgroup2 /sys/fs/cgroup
busybox ip link set lo up
exec "$0" "$@"`

func TestMain(m *testing.M) {
	if os.Getuid() != 0 {
		fmt.Fprintln(os.Stderr, "enter a user namespace:", restartInNamespaces())
		os.Exit(1)
	}
	m.Run()
}

// restartInNamespaces replaces this process by one that is root of its own users, mounts and
// network. There it can create bridges and give files to a container's user. It returns only an error.
func restartInNamespaces() error {
	// The new network has no route to the module proxy.
	if output, err := exec.Command("go", "mod", "download").CombinedOutput(); err != nil {
		return fmt.Errorf("go mod download: %w\n%s", err, output)
	}
	args := []string{"env", "-u", "XDG_RUNTIME_DIR", unprivileged + "=1", "PATH=" + os.Getenv("PATH") + ":/usr/sbin",
		"unshare", "--map-auto", "--map-root-user", "--mount", "--net", "--cgroup", "sh", "-ec", setUpNamespaces}
	return syscall.Exec("/usr/bin/env", append(args, os.Args...), os.Environ())
}
