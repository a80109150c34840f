package sandbox

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// outsideVariable is set inside a sandbox. It lists the namespaces of the process that made it.
const outsideVariable = "SANDBOX_OUTSIDE"

var namespaces = []string{"mnt", "net", "pid", "ipc", "uts", "cgroup"}

const unshare = "unshare --mount --propagation private --net --pid --ipc --uts --cgroup --fork --kill-child --mount-proc"

// Enter reruns the top-level test t in a sandbox. It returns true there. Outside, it returns false
// once that run has ended, and t has its result:
//
//	if !sandbox.Enter(t) {
//		return
//	}
//
// Code before the call runs twice. Enter skips the test if the machine allows no namespaces.
func Enter(t *testing.T) bool {
	t.Helper()
	if !Inside() {
		rerun(t)
		return false
	}
	if err := checkIsolation(); err != nil {
		t.Fatalf("the sandbox does not isolate: %v", err)
	}
	must(t, raiseLoopback())
	return true
}

// Inside reports whether this process is in a sandbox. Use it before Enter for steps that need the
// host's network, such as downloads.
func Inside() bool { return os.Getenv(outsideVariable) != "" }

func rerun(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("a sandbox needs root")
	}
	if output, err := exec.Command("sh", "-c", unshare+" true").CombinedOutput(); err != nil {
		if !bytes.Contains(output, []byte("not permitted")) {
			t.Fatalf("unshare: %v: %s", err, output)
		}
		t.Skipf("this machine allows no sandbox: %s", output)
	}
	// The path is shorter than that of t.TempDir, because it may have to hold sockets.
	temp, err := os.MkdirTemp("", "sandbox")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(temp)) })
	must(t, os.Chmod(temp, 0o777|os.ModeSticky))
	groups := createCgroups(t, "kaasd-"+filepath.Base(temp))
	outside, err := namespaceIDs()
	must(t, err)

	// The process joins its cgroups first, so that they become the roots of the cgroup namespace.
	args := []string{"-ec", joinScript(groups) + "exec " + unshare + ` sh -ec "$0" init "$@"`, initScript(groups)}
	cmd := exec.Command("sh", append(args, testCommand(t)...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+temp, outsideVariable+"="+strings.Join(outside, " "))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var output bytes.Buffer
	cmd.Stdout = &output
	if testing.Verbose() {
		cmd.Stdout = io.MultiWriter(&output, os.Stdout)
	}
	cmd.Stderr = cmd.Stdout
	err = cmd.Run()
	switch {
	case err != nil && testing.Verbose():
		t.Fatalf("in the sandbox: %v", err)
	case err != nil:
		t.Fatalf("in the sandbox: %v\n%s", err, &output)
	case strings.Contains(output.String(), "--- SKIP: "+t.Name()+" ("):
		t.Skip("skipped in the sandbox")
	case !strings.Contains(output.String(), "--- PASS: "+t.Name()+" ("):
		t.Fatalf("the test did not run in the sandbox:\n%s", &output)
	}
}

// initScript returns the script of PID 1. It stays a shell, which reaps orphans. When it exits,
// the kernel kills the sandbox's other processes.
func initScript(groups []cgroup) string {
	return `mount --no-mtab -t tmpfs -o mode=755 tmpfs /run
mount --bind -o ro /proc/sys /proc/sys
umount --lazy /sys
mount -t sysfs -o ro sysfs /sys
` + mountScript(groups) + `"$@"
exit`
}

// testCommand returns the command that runs t alone, with the subtests that -run selects.
func testCommand(t *testing.T) []string {
	binary, err := os.Executable()
	must(t, err)
	pattern := "^" + regexp.QuoteMeta(t.Name()) + "$"
	if _, subtests, ok := strings.Cut(flag.Lookup("test.run").Value.String(), "/"); ok {
		pattern += "/" + subtests
	}
	command := []string{binary, "-test.v", "-test.run=" + pattern, "-test.skip=" + flag.Lookup("test.skip").Value.String()}
	if deadline, ok := t.Deadline(); ok {
		// The inner run times out first, so that the outer one can clean up.
		command = append(command, fmt.Sprint("-test.timeout=", time.Until(deadline)*9/10))
	}
	return command
}

func namespaceIDs() ([]string, error) {
	var ids []string
	for _, name := range namespaces {
		id, err := os.Readlink("/proc/self/ns/" + name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func checkIsolation() error {
	ids, err := namespaceIDs()
	if err != nil {
		return err
	}
	for _, id := range ids {
		if strings.Contains(os.Getenv(outsideVariable), id) {
			return fmt.Errorf("namespace %s is the host's", id)
		}
	}
	for _, path := range []string{"/proc/sys", "/sys"} {
		var stat unix.Statfs_t
		if err := unix.Statfs(path, &stat); err != nil {
			return err
		}
		if stat.Flags&unix.ST_RDONLY == 0 {
			return errors.New(path + " is writable")
		}
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	// Some kernels add tunnel devices to every namespace, but none is up.
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			return fmt.Errorf("interface %s is up", i.Name)
		}
	}
	return nil
}

func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
