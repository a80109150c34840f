//go:build e2e && linux

package docker

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	machine     = "machine" // the container's name
	settings    = "/etc/kaasd/kaasd.yaml"
	nextVersion = "99.0.0" // later than every release
)

// maskedUnits would change the kernel, which the container shares with the host.
var maskedUnits = []string{
	"systemd-sysctl.service", "systemd-modules-load.service", "modprobe@.service", "kmod-static-nodes.service",
	"systemd-binfmt.service", "proc-sys-fs-binfmt_misc.automount", "proc-sys-fs-binfmt_misc.mount",
	"systemd-udevd.service", "systemd-udev-trigger.service", "systemd-journald-audit.socket", "systemd-pstore.service",
	"systemd-random-seed.service", "systemd-remount-fs.service", "dev-hugepages.mount", "sys-fs-fuse-connections.mount",
	"sys-kernel-config.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "getty.target", "timers.target",
}

func TestSystemd(t *testing.T) {
	soak.Only(t)
	if !sandbox.Inside() {
		// The packaging tool needs the module proxy.
		debs := t.TempDir()
		t.Setenv("DEBS", debs)
		buildDeb(t, harness.Root(), nextVersion, debs+"/new/dist")
		source := t.TempDir()
		run(t, "bash", "-c", `set -o pipefail; git archive "$0" | tar -xC "$1"`, harness.Releases[harness.NewestRelease], source)
		buildDeb(t, source, harness.NewestRelease, debs+"/old/dist")
	}
	if !sandbox.Enter(t) {
		return
	}
	startEngine(t)
	image := debianWith(t)
	for _, unit := range maskedUnits {
		link(t, os.DevNull, image.root+"/etc/systemd/system/"+unit)
	}
	write(t, image.root+"/usr/local/bin/sudo", "#!/bin/sh\nexec \"$@\"\n")
	image.load(t, "systemd")
	t.Run("install", testInstall)
	t.Run("init", testInitBesidePackage)
	t.Run("logins", testLoginsWithoutInit)
	t.Run("upgrade", testUpgrade)
}

func buildDeb(t *testing.T, source, version, dist string) {
	run(t, "env", "VERSION="+version, "PLATFORMS=linux/"+runtime.GOARCH, "SBOM=0", "DIST="+dist, filepath.Join(source, "scripts/dist.sh"))
}

// boot starts systemd as PID 1 of a container that shares the sandbox's loopback.
func boot(t *testing.T) {
	removeAfter(t, machine)
	// systemd needs a writable cgroup, and SYS_ADMIN for the mounts that confine a service.
	docker(t, "run", "-d", "--name="+machine, "--network=host", "--cgroupns=private", "--cap-add=SYS_ADMIN",
		"--tmpfs=/run", "--stop-signal=SIGRTMIN+3", "-e", "container=docker", "-v", os.Getenv("DEBS")+":/debs:ro", "systemd",
		"sh", "-ec", "umount -R /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup; exec /lib/systemd/systemd")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(try("docker", "exec", machine, "journalctl", "-n", "60"))
		}
	})
	awaitBoot(t)
	equal(t, "writable kernel settings", shell(t, "find /proc/sys/kernel /sys/kernel -maxdepth 1 -type f -writable"), "")
	t.Log(shell(t, "systemctl --version | head -1"))
}

func awaitBoot(t *testing.T) {
	t.Helper()
	await(t, "running", "docker", "exec", machine, "systemctl", "is-system-running")
}

func shell(t *testing.T, script string) string {
	t.Helper()
	return docker(t, "exec", machine, "sh", "-ec", script)
}

func property(t *testing.T, name string) string {
	t.Helper()
	return shell(t, "systemctl show kaasd --value -p "+name)
}

func awaitProperty(t *testing.T, name, value string) {
	t.Helper()
	await(t, name+"="+value, "docker", "exec", machine, "systemctl", "show", "kaasd", "-p", name)
}

func awaitJournal(t *testing.T, text string) {
	t.Helper()
	await(t, text, "docker", "exec", machine, "journalctl", "-u", "kaasd")
}

// installDeb runs the guide's command on the "old" or the "new" deb. A question from apt or dpkg fails it.
func installDeb(t *testing.T, age string) {
	t.Helper()
	command := strings.ReplaceAll(documented(t, "sudo apt install "), "amd64", runtime.GOARCH)
	shell(t, "cd /debs/"+age+"; "+command)
}

func testInstall(t *testing.T) {
	boot(t)
	installDeb(t, "new")
	equal(t, "state after the installation", property(t, "ActiveState"), "inactive")
	shell(t, documented(t, "sudo systemctl enable ")+"; "+documented(t, "kaasd health"))
	produce(t, localBroker, "kept")
	pid := property(t, "MainPID")
	equal(t, "user", shell(t, "ps -o user= "+pid), "kaasd")
	expect(t, shell(t, "cat /proc/"+pid+"/status"), "CapBnd:\t0000000000000000", "NoNewPrivs:\t1")
	// In a container that allows no mounts, systemd would omit ProtectSystem silently.
	expect(t, shell(t, "awk '{ print $5, substr($6, 1, 2) \";\" }' /proc/"+pid+"/mountinfo"), "/ ro;", "/var/lib/kaasd rw;")

	shell(t, "echo 'log.level: debug' >>"+settings+"; systemctl reload kaasd")
	await(t, "debug", "docker", "exec", machine, "sh", "-c", "kaasd topic list; journalctl -u kaasd | grep '\"level\":\"debug\"'")
	equal(t, "process after a reload", property(t, "MainPID"), pid)

	shell(t, "kill -KILL "+pid)
	awaitProperty(t, "NRestarts", "1")
	awaitProperty(t, "SubState", "running")
	expectRecords(t, localBroker, "kept")

	shell(t, "systemctl stop kaasd; test -f /var/lib/kaasd/clean")
	equal(t, "result of a stop", property(t, "Result"), "success")

	// A restart cannot fix an invalid setting, so systemd does not try one.
	shell(t, "echo 'no.such.setting: 1' >>"+settings+"; if systemctl start kaasd; then exit 1; fi")
	equal(t, "state with an invalid setting", property(t, "SubState"), "failed")
	awaitJournal(t, "no.such.setting")
	shell(t, "sed -i '$d' "+settings+"; systemctl start kaasd")

	docker(t, "restart", "-t", "60", machine)
	awaitBoot(t)
	expectRecords(t, localBroker, "kept")

	shell(t, "apt-get remove -y kaasd; test -f /var/lib/kaasd/clean; id kaasd; ! pgrep -x kaasd")
}

func testLoginsWithoutInit(t *testing.T) {
	boot(t)
	installDeb(t, "new")
	shell(t, documented(t, "sudo systemctl enable ")+"; "+documented(t, "sudo install "))
	password := shell(t, documented(t, "sudo kaasd user add ")+" 2>&1 | sed -n 's/^password: //p'")
	listeners := strings.Split(documented(t, "The broker asks for a login "), "`")[1]
	shell(t, "sed -i 's|^listeners: .*|"+listeners+"|' "+settings+"; "+documented(t, "sudo systemctl restart "))

	list := []string{"-b", localBroker, "-L", "-m", "3"}
	login := []string{"-Xsecurity.protocol=SASL_PLAINTEXT", "-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=alice", "-Xsasl.password=" + password}
	await(t, "1 brokers", "kcat", append(login, list...)...)
	if output, err := try("kcat", list...); err == nil {
		t.Errorf("a client without a login got %s", output)
	}
}

func testUpgrade(t *testing.T) {
	boot(t)
	installDeb(t, "old")
	shell(t, documented(t, "sudo install "))
	shell(t, documented(t, "sudo kaasd user add "))
	shell(t, "printf '%s\\n' 'credentials.file: /etc/kaasd/credentials.json' 'num.partitions: 3' >>"+settings)
	edited := shell(t, "cat /etc/kaasd/*")
	shell(t, documented(t, "sudo systemctl enable "))
	metrics := []string{"-fsS", "http://localhost:9404/metrics"}
	expect(t, run(t, "curl", metrics...), `version="`+harness.NewestRelease+`"`)
	produce(t, localBroker, "before")

	installDeb(t, "new")
	await(t, `version="`+nextVersion+`"`, "curl", metrics...)
	awaitProperty(t, "SubState", "running")
	equal(t, "files in /etc/kaasd", shell(t, "cat /etc/kaasd/*"), edited)
	equal(t, "state of the unit file", property(t, "UnitFileState"), "enabled")
	produce(t, localBroker, "after")
	expectRecords(t, localBroker, "before", "after")
	shell(t, "kaasd topic create payments")
	expect(t, run(t, "kcat", "-b", localBroker, "-L"), `"payments" with 3 partitions`)
}
