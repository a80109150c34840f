//go:build e2e

package numbered

import (
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// Libraries lists the libraries that have a program.
var Libraries = []string{"java", "librdkafka", "franz-go", "sarama", "kafka-go", "aiokafka", "kafkajs"}

// Options are the arguments of a program.
type Options struct {
	Library    string
	Servers    []string
	Topic      string
	Partitions int
	Rate       int      // records per second
	Settings   []string // of the producer, as KEY=VALUE
}

// Client is a running program.
type Client struct {
	*harness.Process
	Options
	input io.Closer
}

// Start runs a program until the test ends.
func Start(t testing.TB, o Options) *Client {
	t.Helper()
	cmd := o.command()
	input, err := cmd.StdinPipe()
	harness.Must(t, err)
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(p.Kill)
	return &Client{p, o, input}
}

func (o Options) command() *exec.Cmd {
	args := slices.Concat([]string{strings.Join(o.Servers, ","), o.Topic, strconv.Itoa(o.Partitions), strconv.Itoa(o.Rate)}, o.Settings)
	source := func(name string) string { return filepath.Join(harness.Root(), "test/e2e/numbered/testdata", name) }
	run := func(program, first string) *exec.Cmd {
		return harness.Command(program, append([]string{first}, args...)...)
	}
	switch o.Library {
	case "java":
		return harness.Java(harness.KafkaClassPath(), source("NumberedClient.java"), args...)
	case newProducers:
		return harness.Java(harness.KafkaClassPath(), source("NewProducers.java"), args...)
	case "librdkafka":
		return run(harness.Cache("venv", "bin", "python"), source("numbered_client.py"))
	case "aiokafka":
		return run(harness.Cache("venv", "bin", "python"), source("numbered_aiokafka.py"))
	case "kafkajs":
		cmd := run("node", source("numbered_kafkajs.js"))
		cmd.Env = append(cmd.Environ(), "NODE_PATH="+harness.Cache("node", "node_modules"))
		return cmd
	}
	return run(harness.Cache("clients", "go", "numbered"), o.Library)
}
