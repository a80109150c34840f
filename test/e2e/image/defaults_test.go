//go:build e2e && linux

package image

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func openDir(t *testing.T) string {
	dir := t.TempDir()
	harness.Must(t, os.Chmod(dir, 0o777))
	return dir
}

func testOwnFile(t *testing.T) {
	volume := openDir(t) + ":/var/lib/kaasd"
	address, _ := serve(t, "-v", volume)
	produce(t, address, "kept")
	settings := openDir(t)
	write(t, settings+"/kaasd.yaml", "num.partitions: 2\n")
	address, _ = serve(t, "-v", volume, "-v", settings+":/etc/kaasd:ro", "-w", "/tmp")
	consume(t, address, "kept")
	expect(t, run(t, "podman", "exec", "plain", "kaasd", "config", "show"), "file /etc/kaasd/kaasd.yaml:1")
}

func testCredentialsMountedAlone(t *testing.T) {
	file := t.TempDir() + "/credentials.json"
	write(t, file, `{"users": [{"username": "bob", "authType": "tls", "tlsCN": "bob"}]}`)
	volume := openDir(t)
	_, log := serve(t, "-v", volume+":/var/lib/kaasd", "-v", file+":/etc/kaasd/credentials.json")
	expect(t, log, "kaasd ready")
	write(t, file+".new", `{"users": []}`)
	harness.Must(t, os.Rename(file+".new", file))
	if code := run(t, "timeout", "60", "podman", "wait", "plain"); code != "1" {
		t.Errorf("got the exit code %s, want 1", code)
	}
	expect(t, run(t, "podman", "logs", "plain"), "kaasd: /etc/kaasd/credentials.json is mounted alone", "mount its directory")
	_, err := os.Stat(volume + "/clean")
	harness.Must(t, err)
	run(t, "podman", "start", "plain")
	awaitReady(t, "plain")
	if users := run(t, "podman", "exec", "plain", "kaasd", "user", "list"); strings.Contains(users, "bob") {
		t.Errorf("got %s after the restart, want no bob", users)
	}
}

func testReplacedDirectory(t *testing.T) {
	users := openDir(t) + "/users"
	harness.Must(t, os.Mkdir(users, 0o755))
	write(t, users+"/credentials.json", `{"users": []}`)
	_, log := serve(t, "-v", users+":/etc/kaasd")
	expect(t, log, "kaasd ready")
	harness.Must(t, os.Rename(users, users+".old"))
	if code := run(t, "timeout", "60", "podman", "wait", "plain"); code != "1" {
		t.Errorf("got the exit code %s, want 1", code)
	}
	expect(t, run(t, "podman", "logs", "plain"), "kaasd: the mounted directory /etc/kaasd was replaced")
}

func testWebConfigMountedAlone(t *testing.T) {
	file := t.TempDir() + "/web.yml"
	write(t, file, "")
	_, log := serve(t, "-v", file+":/etc/kaasd/web.yml", "-e", "KAASD_HTTP_CONFIG_FILE=/etc/kaasd/web.yml")
	expect(t, log, "kaasd ready")
	harness.Must(t, os.Remove(file))
	if code := run(t, "timeout", "60", "podman", "wait", "plain"); code != "1" {
		t.Errorf("got the exit code %s, want 1", code)
	}
	expect(t, run(t, "podman", "logs", "plain"), "kaasd: /etc/kaasd/web.yml is mounted alone")
}

func testInit(t *testing.T) {
	dir := openDir(t)
	volume := dir + ":/var/lib/kaasd"
	run(t, "podman", "run", "--pull=never", "--rm", "--network=none", "-v", volume, plain, "init")
	_, log := serve(t, "-v", volume, "-w", "/tmp")
	expect(t, log, "kaasd: /var/lib/kaasd/kaasd.yaml was not read")

	address := harness.FreeAddress()
	expectStatus := func(path string, want int, options ...string) {
		t.Helper()
		args := []string{"run", "--pull=never", "-d", "--replace", "--name=shared", "-p", address + ":9404", "-v", volume,
			"-e", "KAASD_CONFIG=/var/lib/kaasd/kaasd.yaml"}
		run(t, "podman", append(append(args, options...), plain)...)
		awaitReady(t, "shared")
		run(t, "podman", "exec", "shared", "kaasd", "quota", "top", "--once")
		harness.Eventually(t, func() error {
			resp, err := http.Get("http://" + address + path)
			if err != nil {
				return err
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				return fmt.Errorf("%s: got %s, want %d", path, resp.Status, want)
			}
			return nil
		})
	}
	expectStatus("/v1/users", http.StatusForbidden, "-e", "KAASD_HTTP_CONFIG_FILE=")
	expectStatus("/v1/users", http.StatusUnauthorized)

	// As the Prometheus of teams.yaml, another user of the image's group reads only the password.
	read := func(name string) ([]byte, error) {
		return exec.Command("podman", "run", "--pull=never", "--rm", "--network=none", "--user=65534:65534", "--group-add=65532",
			"-v", volume+":ro", compat, "cat", "/var/lib/kaasd/"+name).Output()
	}
	password, err := read("http-password")
	harness.Must(t, err)
	if _, err := read("admin.properties"); err == nil {
		t.Error("the group can read the super user's password")
	}
	if got := harness.Metrics(t, "kaasd:"+strings.TrimSpace(string(password))+"@"+address)["kaasd_ready"]; got != 1 {
		t.Errorf("got kaasd_ready %v with the password, want 1", got)
	}
}
