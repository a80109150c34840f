package sandbox

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestSandboxIsolatesAndLeavesNothing(t *testing.T) {
	if !Inside() {
		t.Setenv("SHARED_DIR", t.TempDir())
	}
	shared := os.Getenv("SHARED_DIR")
	mountPoint := filepath.Join(shared, "mount")
	var temp []byte
	t.Cleanup(func() { // runs after the cleanup of Enter
		if temp == nil {
			return
		}
		paths := []string{string(temp), mountPoint + "/file"}
		for _, g := range ownCgroups(t) {
			paths = append(paths, filepath.Join(g.dir, "kaasd-"+filepath.Base(string(temp))))
		}
		for _, path := range paths {
			if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: got %v, want it removed", path, err)
			}
		}
	})
	if !Enter(t) {
		var err error
		temp, err = os.ReadFile(shared + "/temp")
		must(t, err)
		return
	}
	must(t, os.WriteFile(shared+"/temp", []byte(os.TempDir()), 0o600))

	// Opening changes nothing, and this setting belongs to the network namespace.
	if _, err := os.OpenFile("/proc/sys/net/ipv4/ip_forward", os.O_WRONLY, 0); !errors.Is(err, syscall.EROFS) {
		t.Errorf("open a kernel setting for writing: got %v, want EROFS", err)
	}
	addresses, err := net.InterfaceAddrs()
	must(t, err)
	if len(addresses) == 0 {
		t.Error("got no address, want loopback")
	}
	for _, address := range addresses {
		if !address.(*net.IPNet).IP.IsLoopback() {
			t.Errorf("got address %v, want only loopback", address)
		}
	}

	// Leave a mount, a process and cgroups behind. A cgroup with a process cannot be removed.
	must(t, os.Mkdir(mountPoint, 0o700))
	must(t, syscall.Mount("tmpfs", mountPoint, "tmpfs", 0, ""))
	must(t, os.WriteFile(mountPoint+"/file", nil, 0o600))
	must(t, exec.Command("sleep", "600").Start())
	for _, g := range ownCgroups(t) {
		members, err := os.ReadFile(g.mountPoint + "/cgroup.procs")
		must(t, err)
		// The four are unshare, the shell, the test and sleep.
		if got := len(strings.Fields(string(members))); got > 4 {
			t.Fatalf("%s: got %d processes, want only the sandbox's", g.mountPoint, got)
		}
		must(t, os.Mkdir(g.mountPoint+"/child", 0o755))
	}
}

func TestVariableAloneIsNoSandbox(t *testing.T) {
	ids, err := namespaceIDs()
	must(t, err)
	for _, value := range []string{"1", strings.Join(ids, " ")} {
		t.Setenv(outsideVariable, value)
		if checkIsolation() == nil {
			t.Errorf("%s=%s: got no error outside a sandbox", outsideVariable, value)
		}
	}
}
