package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

// sharedBroker runs commands as one user of a broker that kaasd init has configured. In a
// command, DIR stands for the directory of the configuration.
type sharedBroker struct {
	t       *testing.T
	dir     string
	address string
	http    string
	login   string // path of the client file
}

func startShared(t *testing.T, options ...func(*broker.Config)) sharedBroker {
	t.Helper()
	dir := t.TempDir()
	mustRun(t, nil, "init", dir)
	b := brokertest.Start(t, append([]func(*broker.Config){initialized(t, dir)}, options...)...)
	return sharedBroker{t, dir, b.SASL, b.HTTP, filepath.Join(dir, "admin.properties")}
}

// as returns b with the client file DIR/NAME.properties.
func (b sharedBroker) as(name string) sharedBroker {
	b.login = filepath.Join(b.dir, name+".properties")
	return b
}

func (b sharedBroker) run(command string) (code int, output string) {
	args := append(strings.Fields(command), "--command-config", b.login)
	for i := range args {
		args[i] = strings.Replace(args[i], "DIR/", b.dir+string(os.PathSeparator), 1)
	}
	code, stdout, stderr := runWithInput("record\n", []string{"KAASD_BOOTSTRAP_SERVER=" + b.address}, args...)
	return code, stdout + stderr
}

// must returns stdout, followed by stderr.
func (b sharedBroker) must(command string) string {
	b.t.Helper()
	code, output := b.run(command)
	if code != exit.OK {
		b.t.Fatalf("%s: exit %d: %s", command, code, output)
	}
	return output
}

func (b sharedBroker) want(command string, patterns ...string) {
	b.t.Helper()
	b.wantError(command, exit.OK, patterns...)
}

func (b sharedBroker) wantError(command string, want int, patterns ...string) {
	b.t.Helper()
	code, output := b.run(command)
	if code != want {
		b.t.Fatalf("%s: got exit %d, want %d: %s", command, code, want, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			b.t.Errorf("%s: no match for %s in:\n%s", command, pattern, output)
		}
	}
}
