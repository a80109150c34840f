//go:build e2e

package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// guideProperties returns the configuration in docs/migration.md with the test's addresses.
func guideProperties(t *testing.T, kafka, kaasd *cluster) string {
	guide, err := os.ReadFile(filepath.Join(harness.Root(), "docs", "migration.md"))
	must(t, err)
	block := regexp.MustCompile("(?s)```properties\n(.*?)```").FindSubmatch(guide)
	if block == nil {
		t.Fatal("docs/migration.md has no properties block")
	}
	return regexp.MustCompile(`.*bootstrap\.servers.*`).ReplaceAllString(string(block[1]), "") +
		fmt.Sprintf("kafka.bootstrap.servers=%s\nkaasd.bootstrap.servers=%s\nkaasd.plugin.discovery=service_load\n", kafka.address, kaasd.address)
}

func TestMigrationWithMirrorMaker(t *testing.T) {
	t.Parallel()
	_, kaasd := runKaasd(t)
	kafka := newCluster(t, harness.RunKafka(t, harness.QuickJVM, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1").Address)
	configs := map[string]*string{"cleanup.policy": new("compact"), "min.compaction.lag.ms": new("3600000")}
	kafka.createTopic("orders", 3, configs)
	kafka.transact("orders", aborted, aborted, "order1") // makes the clusters' offsets differ
	kafka.produce(records("orders", "key", numbered("order", 2, 100)...)...)
	member := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()}
	billing := kafka.connect(member...)
	kafka.wantNext(billing, numbered("order", 1, 100)...)
	must(t, billing.CommitUncommittedOffsets(t.Context()))

	mirror := startConnect(t, "mirror.MirrorMaker", guideProperties(t, kafka, kaasd))
	copied := kaasd.connect(kgo.ConsumeTopics("orders"))
	kaasd.wantNext(copied, numbered("order", 1, 100)...)

	// The applications keep running during the copy.
	kafka.produce(records("orders", "key", "last on Kafka")...)
	kafka.wantNext(billing, "last on Kafka")
	must(t, billing.CommitUncommittedOffsets(t.Context()))
	billing.Close()
	last := kaasd.poll(copied, 1)[0]
	must(t, mirror.WaitUntil(func() bool {
		offsets, _ := kaasd.admin.FetchOffsets(t.Context(), "billing")
		return offsets["orders"][0].At > last.Offset
	}))
	mirror.Kill()

	kaasd.produce(records("orders", "key", "first on kaasd")...)
	kaasd.wantNext(kaasd.connect(member...), "first on kaasd")
	kaasd.wantTopic("orders", 3, configs)
	topics, err := kafka.admin.ListTopics(t.Context())
	if must(t, err); len(topics) != 1 {
		t.Errorf("got the topics %v on Kafka, want only orders", topics.Names())
	}
}

func (c *cluster) wantTopic(topic string, partitions int, configs map[string]*string) {
	c.t.Helper()
	topics, err := c.admin.ListTopics(c.t.Context(), topic)
	must(c.t, err)
	if got := len(topics[topic].Partitions); got != partitions {
		c.t.Errorf("got %d partitions, want %d", got, partitions)
	}
	described, err := c.admin.DescribeTopicConfigs(c.t.Context(), topic)
	must(c.t, err)
	for key, want := range configs {
		if !slices.ContainsFunc(described[0].Configs, func(got kadm.Config) bool { return got.Key == key && got.MaybeValue() == *want }) {
			c.t.Errorf("topic %s lacks the config %s=%s", topic, key, *want)
		}
	}
}
