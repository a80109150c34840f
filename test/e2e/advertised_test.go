//go:build e2e

package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestAdvertisedListenersFile(t *testing.T) {
	address, path := harness.FreeAddress(), filepath.Join(t.TempDir(), "advertised")
	start := func() *harness.Process {
		p, err := harness.Start(harness.Command(harness.Binary(t), "start", "--listeners", "PLAINTEXT://"+address,
			"--http-listen", "127.0.0.1:0", "--data-dir", ":memory:", "--advertised-listeners-file", path))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		if err := p.WaitForOutput("waiting for the advertised listeners file"); err != nil {
			t.Fatal(err)
		}
		return p
	}
	p := start()
	if err := p.Stop(); err != nil || strings.Contains(p.Output(), "kaasd ready") {
		t.Fatalf("stop while waiting: %v\n%s", err, p.Output())
	}
	p = start()
	byName := strings.Replace(address, "127.0.0.1", "localhost", 1)
	for _, step := range []struct{ content, logged, want string }{
		{"PLAINTEXT://" + byName + "\r\n", "kaasd ready", byName},
		{"OTHER://" + address, "no entry with this name", byName},
		{"PLAINTEXT://" + address, "PLAINTEXT://" + address, address},
	} {
		if err := errors.Join(os.WriteFile(path, []byte(step.content), 0o600), p.WaitForOutput(step.logged)); err != nil {
			t.Fatal(err)
		}
		if out := harness.Run(t, exec.Command("kcat", "-L", "-m", "60", "-b", address)); !strings.Contains(out, "broker 1 at "+step.want) {
			t.Errorf("with %q: got %s, want %s", step.content, out, step.want)
		}
	}
}
