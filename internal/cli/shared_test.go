package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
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

// untilConnected repeats an attempt that has failed with the connect timeout, for up to a minute. A login
// can take that long on a starved machine.
func untilConnected(attempt func() (output string)) {
	timedOut := regexp.MustCompile(`cannot reach \S+ in \d+s`)
	deadline := time.Now().Add(time.Minute)
	for again := true; again; {
		again = timedOut.MatchString(attempt()) && time.Now().Before(deadline)
	}
}

// connectAs is client.Connect for a broker that is known to run.
func connectAs(t *testing.T, o client.Options, options ...kgo.Opt) *client.Cluster {
	t.Helper()
	var c *client.Cluster
	var err error
	untilConnected(func() string {
		c, err = client.Connect(t.Context(), o, options...)
		return fmt.Sprint(err)
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// runFor is run for a command that should exit with a given code.
func (b sharedBroker) runFor(want int, command string) (code int, output string) {
	untilConnected(func() string {
		code, output = b.run(command)
		if code == want {
			return ""
		}
		return output
	})
	return code, output
}

// must returns stdout, followed by stderr.
func (b sharedBroker) must(command string) string {
	b.t.Helper()
	code, output := b.runFor(exit.OK, command)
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
	code, output := b.runFor(want, command)
	if code != want {
		b.t.Fatalf("%s: got exit %d, want %d: %s", command, code, want, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			b.t.Errorf("%s: no match for %s in:\n%s", command, pattern, output)
		}
	}
}
