//go:build e2e

package apps

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

func TestProducersCommitAndAbort(t *testing.T) {
	t.Parallel()
	b, _ := runKaasd(t)
	python := harness.Cache("venv", "bin", "python")
	values := []string{"first", aborted, "last"}
	for name, cmd := range map[string]*exec.Cmd{
		"java-v1":      harness.Java(harness.Cache("kafka-clients-3.9.2", "*"), "testdata/Transact.java"),
		"java-v2":      harness.Java(harness.Cache("kafka-clients-"+harness.KafkaVersion, "*"), "testdata/Transact.java"),
		"librdkafka":   harness.Command(python, "testdata/transact.py", "librdkafka"),
		"kafka-python": harness.Command(python, "testdata/transact.py", "kafka-python"),
		"sarama":       harness.Command("go", "run", "-C", filepath.Join(harness.Root(), "scripts/clients/go"), "./saramatxn"),
		"franz-go":     nil, // runs in this process
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, b.Address)
			c.createTopic(name, 1, nil)
			if cmd == nil {
				c.transact(name, values...)
			} else {
				cmd.Args = append(append(cmd.Args, b.Address, name), values...)
				harness.Run(t, cmd)
			}
			c.wantNext(c.connect(kgo.ConsumeTopics(name)), "first", "last")
			c.wantNext(c.connect(kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(kgo.ReadUncommitted())), values...)
		})
	}
}
