//go:build e2e

package apps

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// Each application is killed, another topic overflows the total, and the application starts again
// without its local state.
func TestApplicationsKeepTheirStateUnderAFullTotal(t *testing.T) {
	harness.SkipInNamespace(t, "it creates its own")
	t.Parallel()
	const noDelay = "--group-initial-rebalance-delay-ms=0"
	t.Run("broker", func(t *testing.T) {
		soak.Only(t)
		testStateUnderTotal(t, harness.RunSingleNode(t, noDelay, "--log-retention-total-bytes=16MiB"))
	})
	for name, brokers := range map[string]int{"tenant": 0, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			if brokers > 0 {
				soak.Only(t)
			}
			b := harness.RunWithUsers(t, brokers, []string{harness.Operator}, noDelay)
			b.StoreNamespace(t, "team", "users=ANONYMOUS", "admins=ANONYMOUS", "total_retention=16MiB")
			testStateUnderTotal(t, b)
		})
	}
}

func testStateUnderTotal(t *testing.T, b *harness.Broker) {
	c := newCluster(t, b.Address)
	c.binary = harness.Binary(t)
	data := []string{"flood", "orders", "payments", "customers", "paid", "lines", "mirrored"}
	for _, topic := range data {
		c.createTopic(topic, 1, nil)
	}
	c.mustRun("", "topic create _schemas --partitions 1 --config cleanup.policy=compact") // as in docs/clients.md#tools-for-a-team
	c.overflowTotal()
	c.joinAcrossRestart()
	c.connectAcrossRestart()
	c.mirrorAcrossRestart()

	topics, err := c.admin.ListTopics(t.Context())
	must(t, err)
	for _, topic := range topics.Names() {
		want := "exempt from"
		if slices.Contains(data, topic) {
			want = "counts toward"
		}
		c.wantOutput("topic describe "+topic, true, want)
	}
	t.Logf("checked the topics %v", topics.Names())
}

var value100kB = strings.Repeat("x", 100_000)

// overflowTotal writes more than the total, and waits until it has deleted some of that.
func (c *cluster) overflowTotal() {
	flood := records("flood", "key", slices.Repeat([]string{value100kB}, 200)...)
	c.produce(flood...)
	harness.Eventually(c.t, func() error {
		starts, err := c.admin.ListStartOffsets(c.t.Context(), "flood")
		if start := starts["flood"][0].Offset; err == nil && start <= flood[0].Offset {
			return fmt.Errorf("the topic flood still begins at offset %d", start)
		}
		return err
	})
}

func (c *cluster) joinAcrossRestart() {
	startApp := func() *harness.Process {
		classPath := harness.Cache("kafka-streams-"+harness.KafkaVersion, "*")
		return start(c.t, harness.Java(classPath, "testdata/PaidOrders.java", c.address, c.t.TempDir()))
	}
	app := startApp()
	keys := numbered("order", 1, 200)
	var sent int64
	for some := range slices.Chunk(keys, 20) { // the application never lags by more than its input keeps
		for _, key := range some {
			c.produce(records("orders", key, value100kB)...)
			sent++
		}
		must(c.t, app.WaitUntil(func() bool {
			offsets, _ := c.admin.FetchOffsets(c.t.Context(), "join")
			return offsets["orders"][0].At == sent
		}))
	}
	app.Kill()
	c.overflowTotal()

	defer startApp().Kill()
	var payments []*kgo.Record
	for _, key := range keys {
		payments = append(payments, records("payments", key, "ann")...)
	}
	c.produce(payments...)
	c.wantNext(c.connect(kgo.ConsumeTopics("paid")), keys...)
}

func (c *cluster) connectAcrossRestart() {
	lines := numbered("line", 1, 2000)
	path := tempFile(c.t, strings.Join(lines[:1000], "\n")+"\n")
	startWorker := func(rest string) *harness.Process {
		return startConnect(c.t, "cli.ConnectDistributed", fmt.Sprintf(workerProperties, c.address, rest))
	}
	rest := harness.FreeAddress()
	worker := startWorker(rest)
	must(c.t, worker.WaitUntil(func() bool {
		return putJSON(c.t, "http://"+rest+"/connectors/file/config", fmt.Sprintf(fileSource, path))
	}))
	consumer := c.connect(kgo.ConsumeTopics("lines"))
	c.wantNext(consumer, lines[:500]...)
	worker.Kill()
	c.overflowTotal()

	must(c.t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	defer startWorker(harness.FreeAddress()).Kill()
	c.wantNext(consumer, lines[500:1500]...)
}

func (c *cluster) mirrorAcrossRestart() {
	_, source := runSingleNode(c.t)
	source.createTopic("mirrored", 1, nil)
	source.produce(records("mirrored", "key", "before")...)
	properties := guideProperties(c.t, source, c) +
		"kaasd.offset.flush.interval.ms=100\nkaasd.scheduled.rebalance.max.delay.ms=0\nkafka->kaasd.emit.heartbeats.enabled=true\n"
	mirror := startConnect(c.t, "mirror.MirrorMaker", properties)
	consumer := c.connect(kgo.ConsumeTopics("mirrored"))
	c.wantNext(consumer, "before")
	c.want("topic consume mm2-offsets.kafka.internal -o json", "mirrored")
	mirror.Kill()
	c.overflowTotal()

	source.produce(records("mirrored", "key", "after")...)
	defer startConnect(c.t, "mirror.MirrorMaker", properties).Kill()
	c.wantNext(consumer, "after") // without its offsets, it would repeat the first record
}
