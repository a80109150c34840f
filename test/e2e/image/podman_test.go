//go:build e2e && linux

package image

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	plain  = "localhost/kaasd:e2e"
	compat = "localhost/kaasd-compat:e2e"
)

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	return strings.TrimSpace(harness.Run(t, exec.Command(name, args...)))
}

// prepare runs a command that downloads or compiles, and so has no time limit.
func prepare(t *testing.T, name string, args ...string) {
	t.Helper()
	if output, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, output)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	harness.Must(t, os.WriteFile(path, []byte(text), 0o755))
}

// startPodman points the environment at a new store and its API socket, and builds the images there.
func startPodman(t *testing.T) {
	dir := t.TempDir()
	base := filepath.Join(dir, "base.tar")
	var mounts []string // of every container
	build := []string{"build", "--isolation=chroot", "--pull=never", "--format=docker", "--platform=linux/amd64",
		"--layers=false", "-v", harness.Cache("kafka-"+harness.KafkaVersion) + ":/jars:ro"}
	// The stand-ins lack this machine's certificates and mirrors, so the build gets full caches.
	prepare(t, "go", "-C", harness.Root(), "mod", "download")
	if soak.On {
		if os.Getenv(unprivileged) != "" {
			t.Skip("the Debian base image needs root")
		}
		prepare(t, "mvn", "-q", "-B", "-f", harness.Root()+"/deploy/image/compat/pom.xml", "dependency:copy-dependencies",
			"-Dmdep.copyPom", "-DoutputDirectory="+dir+"/jars")
		build = append(build, "-v", os.Getenv("HOME")+"/.m2:/root/.m2")
		prepare(t, "mmdebstrap", "--quiet", "--variant=minbase", "bookworm", base, "http://deb.debian.org/debian")
	} else {
		mounts = busyBoxBase(t, base)
	}
	cgroups, runtime := "enabled", "runc"
	if os.Getenv(unprivileged) != "" {
		cgroups, runtime = "disabled", "crun" // runc always creates cgroups
	}
	conf := fmt.Sprintf(`[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
volumes = %s
cgroups = %[3]q
[engine]
cgroup_manager = "cgroupfs"
runtime = %[4]q
events_logger = "file"
tmp_dir = "%[2]s/tmp"
[network]
network_backend = "netavark"
network_config_dir = "%[2]s/networks"
`, strings.ReplaceAll(fmt.Sprintf("%q", mounts), " ", ","), dir, cgroups, runtime)
	write(t, dir+"/containers.conf", conf)
	write(t, dir+"/storage.conf", fmt.Sprintf("[storage]\ndriver = 'overlay'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", dir))
	t.Setenv("CONTAINERS_CONF", dir+"/containers.conf")
	t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
	t.Setenv("DOCKER_HOST", "unix://"+dir+"/podman.sock")
	t.Cleanup(func() {
		run(t, "podman", "rm", "-fa", "-t", "0")
		_ = syscall.Unmount(dir+"/graph/overlay", syscall.MNT_DETACH) // it may not be mounted
	})

	// Every store has the same default subnet. A new network gets a free one.
	run(t, "podman", "network", "create", "own")
	write(t, dir+"/containers.conf", conf+"default_network = 'own'\n")

	const debian = "docker.io/library/debian:12-slim"
	run(t, "podman", "import", "-q", "--change", "ENV=PATH=/usr/local/go/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", base, debian)
	run(t, "podman", "tag", debian, "docker.io/library/golang:1.27")
	// With other flags than this machine's, the build would find nothing in the cache.
	write(t, dir+"/go.env", "GOFLAGS="+run(t, "go", "env", "GOFLAGS")+"\n")
	build = append(build, "-v", dir+"/go.env:/root/.config/go/env:ro")
	for name, path := range map[string]string{"GOROOT": "/usr/local/go:ro", "GOMODCACHE": "/root/go/pkg/mod", "GOCACHE": "/root/.cache/go-build"} {
		build = append(build, "-v", run(t, "go", "env", name)+":"+path)
	}
	for _, mount := range mounts {
		build = append(build, "-v", mount)
	}
	prepare(t, "podman", append(build, "--target=compat", "-t", compat, harness.Root())...)

	write(t, dir+"/static/etc/passwd", "nonroot:x:65532:65532:nonroot:/home/nonroot:/sbin/nologin\n")
	run(t, "tar", "-C", dir+"/static", "-cf", base, ".")
	run(t, "podman", "import", "-q", base, "gcr.io/distroless/static-debian13:nonroot")
	prepare(t, "podman", append(build, "--build-arg=VERSION=e2e", "--build-arg=REVISION=e2e-revision", "-t", plain, harness.Root())...)

	service, err := harness.Start(exec.Command("podman", "system", "service", "--time=0", os.Getenv("DOCKER_HOST")))
	harness.Must(t, err)
	t.Cleanup(service.Kill)
	harness.Eventually(t, func() error {
		_, err := os.Stat(dir + "/podman.sock")
		return err
	})
}

// busyBoxBase writes a root file system to archive, and returns the mounts that it needs.
func busyBoxBase(t *testing.T, archive string) []string {
	root := t.TempDir()
	harness.Must(t, os.Chmod(root, 0o755))
	write(t, root+"/etc/passwd", "root:x:0:0::/root:/bin/sh\n")
	write(t, root+"/etc/group", "root:x:0:\n")
	write(t, root+"/usr/bin/apt-get", "#!/bin/sh\n")
	write(t, root+"/usr/bin/mvn", "#!/bin/sh\nmkdir -p /kafka/libs && cp /jars/*.jar /kafka/libs/ && touch /kafka/libs/none.pom\n")
	script := `cd "$0" && mkdir -m 1777 tmp && ln -s usr/bin bin && ln -s usr/lib lib && mkdir lib64 &&
		cp -L /lib64/ld-linux-x86-64.so.2 lib64/ && cp -L /usr/bin/{bash,unzip,realpath} "$(type -P busybox)" usr/bin/ &&
		for name in $(busybox --list); do [ -e "usr/bin/$name" ] || ln -s busybox "usr/bin/$name"; done &&
		ln -sf bash usr/bin/sh && ln -s "$(realpath /usr/bin/java)" usr/bin/java && cp -a /etc/java-* etc/ && tar -cf "$1" .`
	run(t, "bash", "-c", script, root, archive)
	return []string{"/usr/lib/x86_64-linux-gnu:/usr/lib/x86_64-linux-gnu:ro", "/usr/lib/jvm:/usr/lib/jvm:ro"}
}
