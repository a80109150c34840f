//go:build e2e

package packages

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
)

const unitPath = "/usr/lib/systemd/system/kaasd.service"

// packagedFiles are in both the deb and the rpm.
var packagedFiles = []string{
	"/usr/bin/kaasd", unitPath, "/usr/share/man/man1/kaasd.1.gz", "/usr/share/man/man1/kaasd-quota-set.1.gz",
	"/usr/share/bash-completion/completions/kaasd", "/kaasd.fish", "/_kaasd",
}

func TestPackages(t *testing.T) {
	dist := t.TempDir()
	run(t, harness.Root(), "env", "GOGC=400", "VERSION=v1.2.3-4-gabcdef0", "PLATFORMS=linux/"+runtime.GOARCH,
		"SBOM=0", "DIST="+dist, "scripts/dist.sh")
	base := dist + "/kaasd_1.2.3+4.gabcdef0_linux_" + runtime.GOARCH
	expect(t, run(t, dist, "env", "LC_ALL=C", "sha256sum", "--check", "sha256sums.txt"), ".tar.gz: OK", ".deb: OK", ".rpm: OK")

	t.Run("archive", func(t *testing.T) {
		dir := t.TempDir()
		expect(t, run(t, dir, "tar", "-xvzf", base+".tar.gz"), "LICENSE", "man/kaasd.1.gz", "completions/kaasd.zsh", "deploy/prometheus/kaasd-rules.yaml")
		checkLinks(t, dir)
		expect(t, run(t, dir, "./kaasd", "version"), "kaasd 1.2.3+4.gabcdef0")
		expect(t, run(t, dir, "zcat", "man/kaasd-start.1.gz"), "KAASD-START", "--listeners")
		expect(t, run(t, dir, "bash", "-c", ". completions/kaasd.bash && complete -p kaasd"), "__start_kaasd")
		enforceQuota(t, harness.Command(dir+"/kaasd", "start"))
	})
	t.Run("vulncheck", func(t *testing.T) { checkVulncheck(t, base+".tar.gz") })
	t.Run("deb", func(t *testing.T) {
		root := t.TempDir()
		expect(t, run(t, root, "dpkg-deb", "--info", base+".deb", "control", "conffiles", "postinst"), "Version: 1.2.3+4.gabcdef0", "/etc/kaasd/kaasd.yaml", "useradd")
		expect(t, run(t, root, "dpkg-deb", "--vextract", base+".deb", "."), packagedFiles...)
		run(t, root, "systemd-analyze", "security", "--offline=true", "--threshold=20", root+unitPath)
		runService(t, root)
	})
	t.Run("rpm", func(t *testing.T) {
		db := t.TempDir()
		expect(t, run(t, db, "rpm", "--dbpath", db, "-qp", "--list", base+".rpm"), packagedFiles...)
		expect(t, run(t, db, "rpm", "--dbpath", db, "-qp", "--configfiles", "--scripts", base+".rpm"), "/etc/kaasd/kaasd.yaml", "useradd")
	})
	t.Run("go install", func(t *testing.T) {
		clone, bin := t.TempDir(), t.TempDir()
		run(t, clone, "git", "clone", "--quiet", harness.Root(), ".")
		// With the flags of "make build", the build cache has every package.
		run(t, clone, "env", "CGO_ENABLED=0", "GOBIN="+bin, "go", "install", "-trimpath", "./cmd/kaasd")
		want := "kaasd " + strings.TrimSpace(run(t, clone, "cat", "internal/version/VERSION")) + " ("
		must(t, os.RemoveAll(clone))
		expect(t, run(t, bin, "./kaasd", "version"), want)
		enforceQuota(t, harness.Command(bin+"/kaasd", "start"))
	})
}

// checkLinks checks that dir has every file that its README, changelog and guides link to,
// except for source code.
func checkLinks(t *testing.T, dir string) {
	guides, err := filepath.Glob(dir + "/docs/*.md")
	must(t, err)
	relativeLink := regexp.MustCompile(`\]\(([^):#\s]+)[#)]`)
	for _, page := range append(guides, dir+"/README.md", dir+"/CHANGELOG.md") {
		text, err := os.ReadFile(page)
		must(t, err)
		for _, link := range relativeLink.FindAllSubmatch(text, -1) {
			target := filepath.Join(filepath.Dir(page), string(link[1]))
			if _, err := os.Stat(target); err != nil && filepath.Ext(target) != ".go" {
				t.Errorf("link in %s: %v", filepath.Base(page), err)
			}
		}
	}
}

// runService runs the unit's command below root and receives its notifications.
func runService(t *testing.T, root string) {
	unit, err := os.ReadFile(root + unitPath)
	must(t, err)
	expect(t, string(unit), "\nType=notify\n")
	command := regexp.MustCompile(`\nExecStart=(.*)`).FindStringSubmatch(string(unit))[1]
	args := strings.Fields(strings.ReplaceAll(" "+command, " /", " "+root+"/"))
	name := fmt.Sprint("@kaasd-test-", os.Getpid())
	socket, err := net.ListenPacket("unixgram", name)
	must(t, err)
	defer socket.Close()

	cmd := harness.Command(args[0], args[1:]...)
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+name)
	enforceQuota(t, cmd)
	must(t, socket.SetDeadline(time.Now().Add(harness.Timeout)))
	for _, want := range []string{"READY=1", "STOPPING=1"} {
		message := make([]byte, 256)
		n, _, err := socket.ReadFrom(message)
		must(t, err)
		expect(t, string(message[:n]), want)
	}
}

// enforceQuota runs a start command, sets and exceeds a quota with the same binary, and
// stops the broker.
func enforceQuota(t *testing.T, start *exec.Cmd) {
	dir, address, http := t.TempDir(), harness.FreeAddress(), harness.FreeAddress()
	start.Dir = dir
	start.Args = append(start.Args, "--listeners", "PLAINTEXT://"+address, "--http-listen", http, "--data-dir", filepath.Join(dir, "data"), "--log-disk-reserve", "0")
	broker, err := harness.StartBroker(start)
	must(t, err)
	defer broker.Kill()
	run(t, dir, start.Path, "quota", "set", "--bootstrap-server", address, "--user", "ANONYMOUS", "produce=10KiB")
	run(t, dir, start.Path, "perf", "produce", "--bootstrap-server", address, "--topic", "orders", "--bytes", "20KiB", "--record-size", "20KiB")
	if harness.Metrics(t, http)[`kaasd_quota_entity_throttled_requests_total{client_id="",quota="produce",user="ANONYMOUS"}`] == 0 {
		t.Error("the producer is not throttled")
	}
	must(t, broker.Stop())
}

// run returns the output of a command. It has no time limit, because some commands compile.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := harness.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func expect(t *testing.T, got string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			t.Errorf("want %q, got:\n%s", want, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
