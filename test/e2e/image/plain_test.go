//go:build e2e && linux

package image

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"kaasd/test/harness"
)

func testMetadata(t *testing.T) {
	inspect := func(format string) string { return run(t, "podman", "image", "inspect", plain, "--format", format) }
	if size, err := strconv.Atoi(inspect("{{.Size}}")); err != nil || size > 44<<20 {
		t.Errorf("got a size of %d bytes (%v), want at most 44 MiB", size, err)
	}
	expect(t, inspect("{{.Config.User}} {{.Config.Entrypoint}} {{.Config.Cmd}}"), "65532:65532 [/usr/bin/kaasd] [start]")
	expect(t, inspect("{{json .HealthCheck}}"), `"/usr/bin/kaasd","health"`)
	expect(t, inspect("{{json .Labels}}"), `licenses":"Apache-2.0"`, `revision":"e2e-revision"`, `version":"e2e"`)
}

// serve replaces the container "plain" by one with a read-only root and no capabilities.
// It returns when the broker is ready or has failed.
func serve(t *testing.T, options ...string) (address, log string) {
	t.Helper()
	address = harness.FreeAddress()
	run(t, "podman", "rm", "--ignore", "-f", "-t", "35", "plain")
	run(t, "podman", slices.Concat([]string{
		"run", "--pull=never", "-d", "--name=plain", "--network=host", "--read-only", "--cap-drop=all", "--security-opt=no-new-privileges",
		"-e", "KAFKA_LISTENERS=PLAINTEXT://" + address, "-e", "KAASD_HTTP_LISTEN=" + harness.FreeAddress(),
	}, options, []string{plain})...)
	settled := regexp.MustCompile(`(?m)kaasd ready|^kaasd: `)
	harness.Eventually(t, func() error {
		log = run(t, "podman", "logs", "plain")
		if !settled.MatchString(log) {
			return fmt.Errorf("the broker is still starting:\n%s", log)
		}
		return nil
	})
	return address, log
}

func testConfined(t *testing.T) {
	volume := t.TempDir()
	harness.Must(t, os.Chown(volume, 65532, 65532))
	address, _ := serve(t, "-v", volume+":/var/lib/kaasd")
	process := "/proc/" + run(t, "podman", "inspect", "plain", "--format", "{{.State.Pid}}")
	const none = ":\t0000000000000000"
	expect(t, run(t, "cat", process+"/status"),
		"Uid:\t65532", "Gid:\t65532", "CapEff"+none, "CapPrm"+none, "CapInh"+none, "CapBnd"+none, "NoNewPrivs:\t1")
	expect(t, run(t, "cat", process+"/mountinfo"), " / / ro")

	produce(t, address, "image")
	consume(t, address, "image")
	run(t, "podman", "exec", "plain", "/usr/bin/kaasd", "health")
	expect(t, run(t, "podman", "exec", "plain", "/usr/bin/kaasd", "config", "show", "-o", "json"), `"/var/lib/kaasd"`)

	run(t, "podman", "stop", "-t", "35", "plain")
	expect(t, run(t, "podman", "inspect", "plain", "--format", "exit {{.State.ExitCode}}"), "exit 0")
	_, err := os.Stat(volume + "/clean")
	harness.Must(t, err)
}

func testNoSettings(t *testing.T) {
	address := harness.FreeAddress()
	run(t, "podman", "run", "--pull=never", "-d", "--name=defaults", "-p", address+":9404", plain)
	// Without systemd, Podman runs no health check by itself.
	harness.Eventually(t, func() error { return exec.Command("podman", "healthcheck", "run", "defaults").Run() })
	if got := harness.Metrics(t, address)["kaasd_ready"]; got != 1 {
		t.Errorf("got kaasd_ready %v on the published port, want 1", got)
	}
}

func testVolumes(t *testing.T) {
	root := run(t, "podman", "image", "mount", plain)
	defer run(t, "podman", "image", "unmount", "-f", plain)
	// Podman gives a named volume to the container's user. Docker copies the mount point's owner and mode, as this does.
	newVolume := func(mount string) string {
		dir := t.TempDir() + "/volume"
		run(t, "cp", "-a", root+mount, dir)
		return dir + ":" + mount
	}
	const user = "--user=1000:1000"
	own := newVolume("/var/lib/kaasd")
	for _, volume := range []string{own, newVolume("/var/lib/kafka/data"), newVolume("/bitnami/kafka")} {
		address, _ := serve(t, user, "-v", volume)
		produce(t, address, "kept")
		address, _ = serve(t, user, "-v", volume)
		consume(t, address, "kept")
	}

	kafka := t.TempDir()
	harness.Must(t, os.Chmod(kafka, 0o777))
	_, log := serve(t, user, "-v", own, "-v", kafka+":/var/lib/kafka/data")
	expect(t, log, `"dir":"/var/lib/kaasd","new":false`)

	write(t, kafka+"/meta.properties", "version=0\nbroker.id=1\n")
	_, log = serve(t, "-v", kafka+":/var/lib/kafka/data")
	expect(t, log, "belongs to Apache Kafka")
	if got := run(t, "ls", "-A", kafka); got != "meta.properties" {
		t.Errorf("Kafka's directory has %q, want it unchanged", got)
	}
}
