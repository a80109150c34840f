//go:build !nocluster

package cli

import (
	"context"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
)

func envOf(b *brokertest.Broker) []string {
	return []string{"KAASD_BOOTSTRAP_SERVER=" + b.Plain, "KAASD_HTTP_LISTEN=" + b.HTTP}
}

// awaitOutput repeats a command until it prints a match. It must succeed each time.
func awaitOutput(t *testing.T, env []string, command, pattern string) (stdout string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		stdout = mustRun(t, env, strings.Fields(command)...)
		if regexp.MustCompile(pattern).MatchString(stdout) {
			return stdout
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: got\n%s\nwant %s", command, stdout, pattern)
		}
	}
}

var verdictCommands = []string{"cluster status", "quota top --once --interval 100ms", "tenant describe"}

func TestToolsNameAnOutageOfTheBucket(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	env := envOf(c.Broker(1))
	mustRun(t, env, "topic", "create", "orders")
	c.AwaitBalance()
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), kgo.StringRecord("before")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, env, "cluster status", `^healthy\n.*\nbucket: [\d.]+ PUTs a second, or [\d.]+ million a month \(.*cluster.wal.interval`)

	for id := range kafka.BrokerID(3) {
		c.Links(id + 1).Bucket.SetFault(fault.Fault{Outcome: fault.Fail})
	}
	producer.Produce(context.Background(), kgo.StringRecord("waits for its sync"), nil) // the other two brokers are idle
	awaitOutput(t, env, "cluster status", `^writes have stalled`)
	for _, command := range verdictCommands {
		out := awaitOutput(t, env, command, `^writes have stalled for \w+ on brokers 1 to 3: cannot reach the bucket\n`)
		if strings.Contains(out, "send without waiting") {
			t.Errorf("%s: got advice for the application:\n%s", command, out)
		}
	}
	for id := range kafka.BrokerID(3) {
		c.Links(id + 1).Bucket.SetHook(nil)
	}
	awaitOutput(t, env, "cluster status", "^healthy\n")
}

func TestToolsTellACrashFromAStop(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	c.Stop(2)
	c.Kill(3)
	c.AwaitBalance()
	newcomer := envOf(c.Start(4)) // which has seen neither
	for _, command := range verdictCommands {
		awaitOutput(t, newcomer, command, `^broker 3 has been down for \w+: it has crashed, hangs or is cut off\n`)
	}
	awaitOutput(t, newcomer, "cluster status", `\n1 +live.*\n4 +live.*\n3 +down +- `)
	c.Start(3)
	awaitOutput(t, newcomer, "cluster status", "^healthy\n")
}

func TestToolsNameAFullDisk(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.DataDir, c.Storage.DiskReserve = t.TempDir(), 1<<60 })
	for _, command := range verdictCommands[1:] {
		awaitOutput(t, envOf(b), command, `^writes have been rejected for \w+: the disk is full\n`)
	}
}

// lineWatcher is a stderr that calls a function at the first line with a text.
type lineWatcher struct {
	text string
	seen func()
}

func (w lineWatcher) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.seen()
	}
	return len(p), nil
}

func TestUserAddWaitsForEveryBroker(t *testing.T) {
	t.Parallel()
	files := map[kafka.BrokerID]string{}
	c := brokertest.StartCluster(t, 3, func(c *broker.Config) {
		c.CredentialsFile = writeFile(t, `{"users":[]}`)
		files[c.NodeID] = c.CredentialsFile
	})
	copyTo := func(id kafka.BrokerID) {
		data, err := os.ReadFile(files[1])
		if err == nil {
			err = os.WriteFile(files[id], data, 0o600)
		}
		if err != nil {
			t.Error(err)
		}
	}
	args := func(user, timeout string) []string {
		return []string{"user", "add", user, "--generate", "--file", files[1], "--wait", "--timeout", timeout}
	}
	env := envOf(c.Broker(1))
	if code, _, stderr := run(env, args("first", "1s")...); code == exit.OK || !strings.Contains(stderr, "--wait failed") {
		t.Errorf("without a copy: got exit %d and %q, want a failure", code, stderr)
	}

	// Each copy follows the note that asks for it.
	stderr := io.MultiWriter(
		lineWatcher{"waiting for brokers 2, 3 ", sync.OnceFunc(func() { copyTo(2) })},
		lineWatcher{"waiting for broker 3 ", sync.OnceFunc(func() { copyTo(3) })},
	)
	if code := Run(t.Context(), args("second", "1m"), app.Options{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: stderr, Env: env}); code != exit.OK {
		t.Errorf("got exit %d, want success", code)
	}
	for _, b := range c.Brokers() {
		var status admin.Status
		h, err := client.NewHTTP(client.HTTPOptions{URL: "http://" + b.HTTP})
		if err == nil {
			_, err = h.GetJSON(t.Context(), "/v1/status", &status)
		}
		if got := status.Credentials.Users; got != 2 {
			t.Errorf("%s: got %d users and error %v, want 2", b.HTTP, got, err)
		}
	}
}
