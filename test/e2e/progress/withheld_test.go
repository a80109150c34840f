//go:build e2e

package progress

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// Each reader has a topic of its name with one partition. Each record is a batch.
const (
	withheldRecords = 4
	withheldBatch   = 50_000
)

// readers returns shell commands that print "record 0 OFFSET" for each record of $topic on $broker.
func readers(t *testing.T) map[string]string {
	const (
		kafkaGo = `"$cache/clients/go/kafkagofetch" -bootstrap-server $broker -topic $topic -end $records`
		consume = `"$kaasd" topic consume $topic --bootstrap-server `
		toLines = ` | cut -d " " -f 2-4`
	)
	all := map[string]string{
		"kafka-go-client": kafkaGo,
		"kafka-go-conn":   kafkaGo + " -conn",
		"kcat-to-the-end": `kcat -C -e -q -b $broker -t $topic -f 'record %p %o\n'`,
		"kaasd-consume":   consume + "$broker" + toLines,
		"kaasd-follow":    consume + "$broker --follow --max-records $records" + toLines,
		"kaasd-copy": `"$kaasd" topic copy $topic --from-bootstrap $broker --bootstrap-server $target && ` +
			consume + "$target" + toLines,
	}
	matrix, err := os.ReadFile(filepath.Join(harness.Root(), "scripts", "clients", "clients.tsv"))
	harness.Must(t, err)
	for line := range strings.Lines(string(matrix)) {
		name, program, _ := strings.Cut(strings.TrimSpace(line), "\t")
		all[name] = program + " consume --bootstrap-server $broker --topic $topic --group $topic --records $records" +
			" --session 45 --timeout 120"
	}
	return all
}

func fillForReaders(t *testing.T, b *harness.Broker) {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.ProducerBatchCompression(kgo.NoCompression()))
	harness.Must(t, err)
	defer client.Close()
	for topic := range readers(t) {
		harness.CreateTopic(t, []string{b.Address}, topic, 1, nil)
	}
	for i := range withheldRecords {
		value := fmt.Appendf(nil, "value-%06d record 0 %d %s", i, i, strings.Repeat("x", withheldBatch))
		var records []*kgo.Record
		for topic := range readers(t) {
			records = append(records, &kgo.Record{Topic: topic, Value: value})
		}
		harness.Must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	}
}

// checkReaders runs all readers at once, but for the exceptions. Each must get every record once, and in order.
func checkReaders(t *testing.T, b *harness.Broker, except ...string) {
	target := harness.RunSingleNode(t)
	running := map[string]*harness.Process{}
	for topic, line := range readers(t) {
		if slices.Contains(except, topic) {
			continue
		}
		cmd := harness.Command("bash", "-o", "pipefail", "-c", line)
		cmd.Env = append(cmd.Environ(), "root="+harness.Root(), "cache="+harness.Cache(), "kaasd="+b.Binary,
			"java=-Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1",
			"broker="+b.Address, "target="+target.Address, "topic="+topic, fmt.Sprint("records=", withheldRecords))
		p, err := harness.Start(cmd)
		harness.Must(t, err)
		defer p.Kill()
		running[topic] = p
	}
	for name, p := range running {
		err := p.Wait()
		var got []int
		for line := range strings.Lines(p.Output()) {
			var offset int
			if _, err := fmt.Sscanf(line, "record 0 %d", &offset); err == nil {
				got = append(got, offset)
			}
		}
		if want := []int{0, 1, 2, 3}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got the offsets %v and error %v, want %v", name, got, err, want)
		}
	}
}

// A round takes 10 s, so that responses without records split the waits.
func TestEveryClientReadsAllUnderATopicRule(t *testing.T) {
	soak.Only(t)
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(policy, []byte(`{version: 1, topics: [{name: "*", fetch: 100KiB}]}`), 0o600))
	b := harness.RunSingleNode(t, "--quota-policy-file="+policy, "--group-initial-rebalance-delay-ms=0")
	fillForReaders(t, b)
	checkReaders(t, b)
}

// The requests of sarama look like those of KafkaEx, so it gets its partition even in debt.
func TestEveryClientReadsAllUnderAPoolLimit(t *testing.T) {
	soak.Only(t)
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(policy, []byte(`{version: 1, pools: [{name: all, users: ["*"], fetch: 100KiB}]}`), 0o600))
	b := harness.RunSingleNode(t, "--quota-policy-file="+policy, "--group-initial-rebalance-delay-ms=0")
	fillForReaders(t, b)
	checkReaders(t, b, "kafka-go-client", "kafka-go-conn") // they return an error, as under Kafka's quotas
}

// runColdBroker returns a broker of a cluster that has the readers' topics, and none of their records cached.
func runColdBroker(t *testing.T, download time.Duration) *harness.Broker {
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--group-initial-rebalance-delay-ms=0")
	c.Proxied = true
	harness.Must(t, c.Grow(1))
	n := c.Node(1)
	fillForReaders(t, n.Broker)
	harness.Must(t, n.Stop())
	harness.Must(t, n.Start())
	n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodGet && path.Ext(r.URL.Path) == ".segment" {
			select {
			case <-time.After(download):
			case <-r.Context().Done():
			}
		}
		store.ServeHTTP(w, r)
	})
	return n.Broker
}

// A download takes longer than any of the clients lets a fetch wait.
func TestEveryClientReadsAllFromASlowBucket(t *testing.T) {
	soak.Only(t)
	checkReaders(t, runColdBroker(t, 6*time.Second))
}

func TestConsumeGivesUpOnADownloadThatNeverEnds(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	b := runColdBroker(t, time.Hour)
	p, err := harness.Start(harness.Command(b.Binary, "topic", "consume", "kaasd-consume", "--bootstrap-server", b.Address))
	harness.Must(t, err)
	defer p.Kill()
	harness.Must(t, p.WaitForOutput("the request for offset 0"))
	if p.Wait() == nil {
		t.Error("got the exit status 0, want a failure")
	}
}
