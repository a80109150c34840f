package main

import (
	"cmp"
	"context"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

var rewrite = flag.Bool("rewrite", false, "update golden files")

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"kaasd": main})
}

// TestScripts runs testdata/script. In addition to the commands of testscript and
// terminalCommands, scripts can use:
//
//	up [FLAG...]   start a broker on free loopback ports and set $BROKER (preferably
//	               the PLAINTEXT listener), $HTTP (a URL), $HTTP_ADDRESS,
//	               $KAASD_BOOTSTRAP_SERVER and $KAASD_HTTP_LISTEN
//	signal NAME    send TERM, INT, HUP or USR1 to the broker
//	down [CODE]    stop the broker and check its exit code (default 0)
//	log TEXT       wait until the broker's log contains TEXT
//	until RE CMD   repeat a command until its stdout matches the regular expression
//	produce TOPIC  produce one record to $BROKER
//	certificates   write ca.pem, tls.crt and tls.key for localhost, client.pem with
//	               a certificate and key for CN=carol, and an unrelated other-ca.pem
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, scriptParams(t))
}

type commands = map[string]func(ts *testscript.TestScript, negated bool, args []string)

func scriptParams(t *testing.T) testscript.Params {
	cmds := commands{
		"up": up, "signal": sendSignal, "down": down, "produce": produce, "until": until,
		"log": func(ts *testscript.TestScript, _ bool, args []string) {
			ts.Check(waitForLog(state(ts).broker, args[0]))
		},
		"certificates": func(ts *testscript.TestScript, _ bool, _ []string) { writeCertificates(t, ts.Getenv("WORK")) },
	}
	maps.Copy(cmds, terminalCommands)
	return testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		UpdateScripts:       *rewrite,
		ContinueOnError:     *rewrite,
		Cmds:                cmds,
		Setup: func(e *testscript.Env) error {
			e.Values[stateKey{}] = &scriptState{}
			return nil
		},
	}
}

// scriptState holds the processes that a script started most recently.
type scriptState struct {
	broker   *harness.Process
	terminal *terminal
}

type stateKey struct{}

func state(ts *testscript.TestScript) *scriptState { return ts.Value(stateKey{}).(*scriptState) }

// outputTimeout limits the wait for output that a running process should print at once.
const outputTimeout = 20 * time.Second

func waitForLog(p *harness.Process, text string) error {
	start := time.Now()
	found := func() bool { return strings.Contains(p.Output(), text) }
	if err := p.WaitUntil(func() bool { return found() || time.Since(start) > outputTimeout }); err != nil || found() {
		return err
	}
	return fmt.Errorf("the log does not contain %q:\n%s", text, p.Output())
}

// startBroker runs kaasd start in dir. It returns the advertised address of each
// Kafka listener by name, and the HTTP address under "http".
func startBroker(dir string, flags ...string) (*harness.Process, map[string]string, error) {
	defaults := []string{"start", "--log-format=json", "--listeners=PLAINTEXT://127.0.0.1:0", "--http-listen=127.0.0.1:0",
		"--data-dir=" + filepath.Join(dir, "data"), "--log-disk-reserve=0"}
	cmd := harness.Command("kaasd", append(defaults, flags...)...)
	cmd.Dir = dir
	p, err := harness.Start(cmd)
	if err != nil {
		return nil, nil, err
	}
	if err := p.WaitForOutput(`"msg":"http listener"`); err != nil {
		p.Kill()
		return p, nil, err
	}
	addresses := map[string]string{}
	for line := range strings.Lines(p.Output()) {
		var entry struct{ Msg, Listener, Address, Advertised string }
		switch err := json.Unmarshal([]byte(line), &entry); {
		case err != nil:
		case entry.Msg == "kafka listener":
			addresses[entry.Listener] = entry.Advertised
		case entry.Msg == "http listener":
			addresses["http"] = entry.Address
		}
	}
	return p, addresses, nil
}

func up(ts *testscript.TestScript, negated bool, args []string) {
	p, addresses, err := startBroker(ts.Getenv("WORK"), args...)
	if p != nil {
		state(ts).broker = p
		ts.Defer(p.Kill)
	}
	if p == nil || (err != nil) != negated {
		ts.Fatalf("got error %v, want failure: %v", err, negated)
	}
	if negated {
		return
	}
	first := slices.Sorted(maps.Keys(addresses))[0] // listener names are uppercase and sort before "http"
	ts.Setenv("BROKER", cmp.Or(addresses["PLAINTEXT"], addresses[first]))
	ts.Setenv("KAASD_BOOTSTRAP_SERVER", ts.Getenv("BROKER"))
	ts.Setenv("HTTP", "http://"+addresses["http"])
	ts.Setenv("HTTP_ADDRESS", addresses["http"])
	ts.Setenv("KAASD_HTTP_LISTEN", addresses["http"])
}

func until(ts *testscript.TestScript, _ bool, args []string) {
	want := regexp.MustCompile("(?m)" + args[0])
	for start := time.Now(); time.Since(start) < outputTimeout; {
		ts.Check(ts.Exec(args[1], args[2:]...))
		if want.MatchString(ts.ReadFile("stdout")) {
			return
		}
	}
	ts.Fatalf("no match for %s", want)
}

func sendSignal(ts *testscript.TestScript, _ bool, args []string) {
	signals := map[string]syscall.Signal{"TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "HUP": syscall.SIGHUP, "USR1": syscall.SIGUSR1}
	ts.Check(syscall.Kill(state(ts).broker.PID(), signals[args[0]]))
}

func down(ts *testscript.TestScript, _ bool, args []string) {
	checkExitCode(ts, state(ts).broker.Stop(), args)
}

// checkExitCode compares the result of waiting for a process with an optional CODE argument.
func checkExitCode(ts *testscript.TestScript, err error, args []string) {
	got, want := 0, "0"
	if len(args) > 0 {
		want = args[0]
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if fmt.Sprint(got) != want {
		ts.Fatalf("got exit code %d, want %s: %v", got, want, err)
	}
}

func writeCertificates(t *testing.T, dir string) {
	ca := certificatetest.NewAuthority(t, "ca")
	ca.Issue(t, pkix.Name{CommonName: "localhost"}, nil).Write(t, dir)
	client := ca.Issue(t, pkix.Name{CommonName: "carol", Organization: []string{"Example"}}, nil)
	for name, data := range map[string][]byte{
		"ca.pem":       ca.Cert,
		"client.pem":   slices.Concat(client.Cert, client.Key),
		"other-ca.pem": certificatetest.NewAuthority(t, "other").Cert,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func produce(ts *testscript.TestScript, _ bool, args []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(ts.Getenv("BROKER")), kgo.AllowAutoTopicCreation())
	ts.Check(err)
	defer client.Close()
	ts.Check(client.ProduceSync(context.Background(), &kgo.Record{Topic: args[0], Value: []byte("a record")}).FirstErr())
}
