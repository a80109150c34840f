package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Binary returns the path of the kaasd binary under test: KAASD_BINARY if set,
// otherwise a fresh build.
func Binary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("KAASD_BINARY"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "kaasd")
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, "kaasd/cmd/kaasd").CombinedOutput(); err != nil {
		t.Fatalf("build kaasd: %v\n%s", err, out)
	}
	return path
}

// Command is exec.Command without the inherited environment variables that kaasd
// reads as settings.
func Command(binary string, args ...string) *exec.Cmd {
	cmd := exec.Command(binary, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "KAASD_") || strings.HasPrefix(v, "KAFKA_")
	})
	return cmd
}

// StartBroker runs a "kaasd start" command and waits until the broker logs that it
// is ready, so the log level must be info or debug.
func StartBroker(cmd *exec.Cmd) (*Process, error) {
	p, err := Start(cmd)
	if err != nil {
		return nil, err
	}
	if err := p.WaitForOutput("kaasd ready"); err != nil {
		p.Kill()
		return nil, err
	}
	return p, nil
}

// Broker is a kaasd process with one plaintext listener. It keeps its addresses and
// data directory across restarts.
type Broker struct {
	*Process
	Binary  string
	DataDir string
	Address string   // host:port of the Kafka listener
	HTTP    string   // host:port of the HTTP endpoints
	Flags   []string // additional flags of "kaasd start"
}

// NewBroker chooses free ports for a broker. It does not start it.
func NewBroker(binary, dataDir string, flags ...string) *Broker {
	return &Broker{Binary: binary, DataDir: dataDir, Address: FreeAddress(), HTTP: FreeAddress(), Flags: flags}
}

// Start starts or restarts the broker and waits until it is ready. The previous
// process must have exited.
func (b *Broker) Start() error {
	args := []string{"start", "--listeners", "PLAINTEXT://" + b.Address, "--http-listen", b.HTTP, "--data-dir", b.DataDir, "--log-disk-reserve", "0"}
	p, err := StartBroker(Command(b.Binary, append(args, b.Flags...)...))
	if err != nil {
		return err
	}
	b.Process = p
	return nil
}

// RunBroker runs a broker on a temporary data directory until the test ends.
func RunBroker(t testing.TB, flags ...string) *Broker {
	t.Helper()
	b := NewBroker(Binary(t), t.TempDir(), flags...)
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() }) // b.Process changes with each restart
	return b
}

// KillAndRestart kills the broker with SIGKILL and starts it again.
func (b *Broker) KillAndRestart(t testing.TB) {
	t.Helper()
	b.Kill()
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
}
