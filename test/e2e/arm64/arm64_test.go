//go:build e2e && linux && amd64

package arm64

import (
	"path/filepath"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

var emulator = harness.Cache("qemu", "usr", "bin", "qemu-aarch64-static")

// goForARM runs a go command for arm64. With an empty build cache, it outlasts harness.Timeout.
func goForARM(t *testing.T, args ...string) string {
	t.Helper()
	cmd := harness.Command("go", args...)
	cmd.Dir = harness.Root()
	cmd.Env = append(cmd.Env, "GOARCH=arm64", "CGO_ENABLED=0", "SOAK=") // the long variants take too long
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	return string(output)
}

func buildForARM(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "kaasd")
	goForARM(t, "build", "-trimpath", "-ldflags=-s", "-o", path, "./cmd/kaasd")
	return path
}

func TestDemo(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	cmd := harness.Command(emulator, buildForARM(t), "demo")
	cmd.Env = append(cmd.Env, harness.NoProfiles)
	// The demo exits with an error unless its own checks of rates and records pass.
	t.Log(harness.Run(t, cmd))
}

func TestPackages(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	t.Log(goForARM(t, "test", "-trimpath", "-count=1", "-timeout=1h", "-exec="+emulator,
		"./internal/codec/...", "./internal/storage/...", "./internal/quota/..."))
}
