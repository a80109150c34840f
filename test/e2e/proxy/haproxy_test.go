//go:build e2e && linux

package proxy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	guide     = "docs/proxies.md"
	bootstrap = "192.0.2.10:9092"
)

// enter is sandbox.Enter for a test of the soak. It adds the guide's addresses to the loopback.
func enter(t *testing.T) bool {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return false
	}
	harness.Run(t, exec.Command("ip", "address", "add", "192.0.2.1/24", "dev", "lo"))
	return true
}

// place gives a broker the addresses that the guide has for its ID.
func place(b *harness.Broker, id int32) {
	b.Address = fmt.Sprintf("192.0.2.1%d:9092", id)
	b.HTTP = fmt.Sprintf("192.0.2.1%d:9404", id)
}

// advertised returns a broker's own address on the proxy.
func advertised(id int32) string { return fmt.Sprint("192.0.2.10:", 9100+id) }

func printedConfig(t *testing.T) string {
	return harness.RepositoryFile(t, "deploy/haproxy/haproxy.cfg")
}

// replace changes a configuration, which must contain old.
func replace(t *testing.T, config, old, replacement string) string {
	if !strings.Contains(config, old) {
		t.Fatalf("the configuration lacks %q", old)
	}
	return strings.ReplaceAll(config, old, replacement)
}

func writeFile(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// runHAProxy runs HAProxy until the test ends.
func runHAProxy(t *testing.T, config string) *harness.Process {
	libraries, err := filepath.Glob(harness.Cache("haproxy/usr/lib/*-linux-gnu"))
	harness.Must(t, err)
	cmd := exec.Command(harness.Cache("haproxy/usr/sbin/haproxy"), "-f", writeFile(t, "haproxy.cfg", config))
	cmd.Env = append(cmd.Environ(), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("HAProxy:\n%s", p.Tail())
		}
	})
	harness.Must(t, p.WaitUntil(func() bool { return harness.IsListening(bootstrap) }))
	return p
}
