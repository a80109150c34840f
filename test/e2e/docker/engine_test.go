//go:build e2e && linux

package docker

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// bridgeAddress is the sandbox's address as containers see it.
const bridgeAddress = "172.17.0.1"

// engine is a dockerd. Stopping it stops all containers, as a reboot does.
type engine struct {
	t       *testing.T
	config  string
	dockerd *harness.Process
}

// startEngine starts containerd and dockerd, and points the environment at them. Call it only in a sandbox.
func startEngine(t *testing.T) *engine {
	// The sandbox removes the directory, once no mount or process uses it.
	dir, err := os.MkdirTemp("", "engine")
	harness.Must(t, err)
	unpacked := harness.Cache("docker")
	// dockerd starts no container if the setting that turns its IPv6 off is read-only. A missing one is accepted.
	run(t, "mount", "--no-mtab", "-t", "tmpfs", "-o", "ro", "tmpfs", "/proc/sys/net")
	// dockerd would load the kernel modules that it misses.
	write(t, dir+"/bin/modprobe", "#!/bin/sh\nexit 1\n")
	t.Setenv("PATH", dir+"/bin:"+unpacked+"/usr/bin:"+unpacked+"/usr/sbin:"+os.Getenv("PATH"))
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "DOCKER_") || strings.HasPrefix(name, "COMPOSE_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("DOCKER_HOST", "unix://"+dir+"/docker.sock")
	t.Setenv("DOCKER_CONFIG", dir+"/client")
	link(t, harness.Cache("compose/bin/docker-compose"), dir+"/client/cli-plugins/docker-compose")

	// The "opt" plugin would create /opt/containerd. The default state directory is left to a kubelet's containerd.
	write(t, dir+"/containerd.toml", fmt.Sprintf(`version = 2
root = "%[1]s/containerd"
state = "/run/docker-containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
grpc.address = "%[1]s/containerd.sock"
`, dir))
	startDaemon(t, exec.Command("containerd", "--config", dir+"/containerd.toml"), "containerd successfully booted")

	config, err := json.Marshal(map[string]any{
		"hosts":               []string{os.Getenv("DOCKER_HOST")},
		"containerd":          dir + "/containerd.sock",
		"data-root":           dir + "/data",
		"exec-root":           "/run/docker",
		"pidfile":             dir + "/docker.pid",
		"deprecated-key-path": dir + "/key.json", // otherwise in /etc/docker
		"init-path":           unpacked + "/usr/bin/tini-static",
		"storage-driver":      "overlay2",
		"exec-opts":           []string{"native.cgroupdriver=cgroupfs"},
		"cgroup-parent":       "/containers",
		"bip":                 bridgeAddress + "/16",
		"ip-forward":          false, // /proc/sys is read-only
	})
	harness.Must(t, err)
	write(t, dir+"/daemon.json", string(config))
	e := &engine{t: t, config: dir + "/daemon.json"}
	e.start()
	t.Log("Docker Engine", docker(t, "version", "--format={{.Server.Version}}"))
	return e
}

func (e *engine) start() {
	dockerd := exec.Command("dockerd", "--config-file", e.config)
	libraries, err := filepath.Glob(harness.Cache("docker") + "/lib/*-linux-gnu")
	harness.Must(e.t, err)
	dockerd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	e.dockerd = startDaemon(e.t, dockerd, "API listen on")
}

func startDaemon(t *testing.T, cmd *exec.Cmd, ready string) *harness.Process {
	t.Helper()
	daemon, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(func() {
		for line := range strings.SplitSeq(daemon.Tail(), "\n") {
			if t.Failed() && strings.Contains(line, "level=error") {
				t.Log(cmd.Args[0], line)
			}
		}
		if !daemon.Exited() {
			harness.Must(t, daemon.Stop())
		}
	})
	harness.Must(t, daemon.WaitForOutput(ready))
	return daemon
}

// try returns the output of a command that runs in the repository's root. It has no time limit,
// because some commands compile.
func try(name string, args ...string) (string, error) {
	cmd := harness.Command(name, args...)
	cmd.Dir = harness.Root()
	output, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, output)
	}
	return strings.TrimSpace(string(output)), err
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	output, err := try(name, args...)
	harness.Must(t, err)
	return output
}

func docker(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, "docker", args...)
}

func inspect(t *testing.T, object, field string) string {
	t.Helper()
	return docker(t, "inspect", "--format={{"+field+"}}", object)
}

// await runs a command until it succeeds and prints want.
func await(t *testing.T, want, name string, args ...string) {
	t.Helper()
	harness.Eventually(t, func() error {
		output, err := try(name, args...)
		if err == nil && !strings.Contains(output, want) {
			err = fmt.Errorf("%s %s: got %s, want %q", name, args, output, want)
		}
		return err
	})
}

// documented returns the first command of the installation guide that starts with prefix.
func documented(t *testing.T, prefix string) string {
	t.Helper()
	guide, err := os.ReadFile(harness.Root() + "/docs/install.md")
	harness.Must(t, err)
	for line := range strings.Lines(string(guide)) {
		if strings.HasPrefix(line, prefix) {
			return strings.TrimSpace(line)
		}
	}
	t.Fatalf("docs/install.md has no command that starts with %q", prefix)
	return ""
}

func produce(t *testing.T, address, record string) {
	t.Helper()
	cmd := exec.Command("kcat", "-b", address, "-P", "-t", "orders", "-p", "0")
	cmd.Stdin = strings.NewReader(record + "\n")
	harness.Run(t, cmd)
}

func expectRecords(t *testing.T, address string, want ...string) {
	t.Helper()
	var records strings.Builder
	cmd := exec.Command("kcat", "-b", address, "-C", "-t", "orders", "-p", "0", "-e", "-q")
	cmd.Stdout = &records
	harness.Run(t, cmd)
	equal(t, "records", strings.TrimSpace(records.String()), strings.Join(want, "\n"))
}

func equal(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func expect(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("got %s\nwant it to contain %q", output, part)
		}
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	harness.Must(t, os.WriteFile(path, []byte(text), 0o755))
}

func link(t *testing.T, target, path string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	harness.Must(t, os.Symlink(target, path))
}
