//go:build e2e

package apps

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const workerProperties = `bootstrap.servers=%s
listeners=http://%s
group.id=connect
exactly.once.source.support=enabled
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
config.storage.replication.factor=1
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
offset.storage.max.compaction.lag.ms=100
status.storage.topic=connect-status
status.storage.replication.factor=1
scheduled.rebalance.max.delay.ms=0
`

const fileSource = `{
	"connector.class": "FileStreamSource", "file": %q, "batch.size": "20",
	"topic": "lines", "exactly.once.support": "required"
}`

// By default, a worker fails a task for good, or pauses for five minutes, if it cannot read its
// config topic within 3 s. On a busy machine, its own side of a SCRAM login can take that long.
const patientWorker = "\nworker.sync.timeout.ms=60000\n"

func startConnect(t *testing.T, class, properties string) *harness.Process {
	classPath := harness.Cache("kafka-connect-4.0.0", "*")
	return start(t, harness.Java(classPath, "org.apache.kafka.connect."+class, tempFile(t, properties+patientWorker)))
}

// The worker and the broker are killed while a file is being copied. A new worker finds
// the connector and its position in Connect's compacted topics.
func TestConnectSourceIsExactlyOnce(t *testing.T) {
	t.Parallel()
	b, c := runKaasd(t)
	c.createTopic("lines", 1, nil)
	lines := numbered("line", 1, 3000)
	path := tempFile(t, strings.Join(lines[:2000], "\n")+"\n")
	startWorker := func(rest string) *harness.Process {
		return startConnect(t, "cli.ConnectDistributed", fmt.Sprintf(workerProperties, b.Address, rest))
	}

	rest := harness.FreeAddress()
	worker := startWorker(rest)
	must(t, worker.WaitUntil(func() bool {
		return putJSON(t, "http://"+rest+"/connectors/file/config", fmt.Sprintf(fileSource, path))
	}))
	consumer := c.connect(kgo.ConsumeTopics("lines"))
	c.wantNext(consumer, lines[:500]...)
	worker.Kill()
	b.KillAndRestart(t)

	must(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	startWorker(harness.FreeAddress())
	c.wantNext(consumer, lines[500:2500]...) // the connector can hold back the last 1 KiB of a file
}

// putJSON reports whether a PUT request succeeded.
func putJSON(t *testing.T, url, body string) bool {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader(body))
	must(t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Client{Timeout: harness.Timeout}).Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusCreated || resp.StatusCode == http.StatusOK
}
