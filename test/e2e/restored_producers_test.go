//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// lineProducer is a running client of testdata/restore, which writes to a topic of its name.
type lineProducer struct {
	*harness.Process
	name  string
	input io.Writer
	sent  int
}

func startLineProducers(t *testing.T, address string) (producers []*lineProducer) {
	python := harness.Cache("venv", "bin", "python")
	for name, cmd := range map[string]*exec.Cmd{
		"librdkafka": harness.Command(python, "testdata/restore/produce.py", "librdkafka"),
		"aiokafka":   harness.Command(python, "testdata/restore/produce.py", "aiokafka"),
		"kafkajs":    harness.Command("node", "testdata/restore/produce.mjs", harness.Cache("node")),
	} {
		harness.CreateTopic(t, []string{address}, name, 1, nil)
		cmd.Args = append(cmd.Args, address, name)
		input, err := cmd.StdinPipe()
		harness.Must(t, err)
		p, err := harness.Start(cmd)
		harness.Must(t, err)
		t.Cleanup(p.Kill)
		producers = append(producers, &lineProducer{Process: p, name: name, input: input})
	}
	return producers
}

var producerResult = regexp.MustCompile(`(?m)^result: (.*)\n`)

func (p *lineProducer) send(t *testing.T, value string, wantOffset int) {
	t.Helper()
	_, err := fmt.Fprintln(p.input, value)
	harness.Must(t, err)
	var results [][]string
	harness.Must(t, p.WaitUntil(func() bool {
		results = producerResult.FindAllStringSubmatch(p.Output(), -1)
		return len(results) > p.sent
	}))
	if got, want := results[p.sent][1], fmt.Sprint("offset ", wantOffset); got != want {
		t.Errorf("%s, record %q: got %s, want %s", p.name, value, got, want)
	}
	p.sent++
}

// These clients never recover from OUT_OF_ORDER_SEQUENCE_NUMBER.
func TestIdempotentProducersContinueAfterARestore(t *testing.T) {
	t.Parallel()
	b := harness.RunSingleNode(t)
	kaasd := func(args ...string) string { return harness.Run(t, harness.Command(b.Binary, args...)) }
	producers := startLineProducers(t, b.Address)
	send := func(value string, wantOffset int) {
		for _, p := range producers {
			p.send(t, value, wantOffset)
		}
	}
	restore := func(dir string) {
		b.Kill()
		b.DataDir = dir
		harness.Must(t, b.Start())
	}
	backup, plainCopy := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "copy")

	send("first", 0)
	kaasd("storage", "backup", backup, "--data-dir", b.DataDir)
	send("lost", 1)
	restore(backup)
	send("second", 1)

	harness.Must(t, b.Stop())
	harness.Must(t, os.CopyFS(plainCopy, os.DirFS(b.DataDir)))
	harness.Must(t, b.Start())
	send("lost", 2)
	kaasd("storage", "mark-restored", plainCopy)
	restore(plainCopy)
	send("third", 2)
	send("fourth", 3)

	for _, p := range producers {
		got := harness.Run(t, harness.Command("kcat", "-b", b.Address, "-C", "-e", "-q", "-t", p.name))
		if want := "first second third fourth"; strings.Join(strings.Fields(got), " ") != want {
			t.Errorf("%s: stored %q, want %q", p.name, got, want)
		}
	}
}
