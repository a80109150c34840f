//go:build e2e

package apps

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// guideProperties returns the example configuration with the test's addresses.
func guideProperties(t *testing.T, kafka, kaasd *cluster) string {
	example := harness.RepositoryFile(t, "deploy/mirrormaker/mm2.properties")
	return regexp.MustCompile(`.*bootstrap\.servers.*`).ReplaceAllString(example, "") +
		fmt.Sprintf("kafka.bootstrap.servers=%s\nkaasd.bootstrap.servers=%s\nkaasd.plugin.discovery=service_load\n", kafka.address, kaasd.address)
}

func TestMigrationWithMirrorMaker(t *testing.T) {
	harness.SkipInNamespace(t, "it makes ANONYMOUS a super user, to copy the quotas of any user")
	t.Parallel()
	b, kaasd := runKaasd(t, "--authorizer-class-name=acl", "--super-users=User:ANONYMOUS", "--quota-model=kafka")
	kafka := newCluster(t, harness.RunKafka(t, harness.QuickJVM, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1", "allow.everyone.if.no.acl.found=true", "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer").Address)
	kafka.binary = b.Binary
	kaasd.binary = b.Binary
	kafka.createTopic("db.replica", 1, map[string]*string{"max.message.bytes": new("30000000")})
	kafka.produce(records("db.replica", "key", "small")...)
	kafka.mustRun(strings.Repeat("x", 1_500_000), "topic produce db.replica")
	kafka.mustRun("", "topic consume db.replica --group connect-s3-sink")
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
	compare := "cluster compare --from-bootstrap " + kafka.address
	harness.Eventually(t, func() error { _, err := kaasd.run("", compare); return err })

	// A record that is too large ends the task, but not the process.
	kafka.mustRun(strings.Repeat("x", 17<<20), "topic produce db.replica --compression gzip")
	must(t, mirror.WaitForOutput("Task is being killed"))
	kafka.mustRun("", "acl add --user a --operation read --topic a")
	kafka.mustRun("", "quota set --user a produce=1MiB")
	gaps := regexp.MustCompile(`(?s)gap: acls: .*gap: quota of .*db.replica-0: records that the target lacks: 1,.*` +
		`connect-s3-sink: records of db.replica-0 that it would skip: 1\n.*gaps: 4, unchecked: 0`)
	harness.Eventually(t, func() error {
		out, err := kaasd.run("", compare)
		if err == nil || !gaps.MatchString(out) {
			return fmt.Errorf("got %v and %s, want gaps for a record, its group, an ACL and a quota", err, out)
		}
		return nil
	})
	mirror.Kill()

	kaasd.produce(records("orders", "key", "first on kaasd")...)
	kaasd.wantNext(kaasd.connect(member...), "first on kaasd")
	kaasd.wantTopic("orders", 3, configs)
	topics, err := kafka.admin.ListTopics(t.Context())
	if must(t, err); len(topics) != 2 {
		t.Errorf("got the topics %v on Kafka, want only orders and db.replica", topics.Names())
	}

	t.Run("CommandsGiveSameFacts", func(t *testing.T) { testSameFacts(t, b.Binary, kafka.address, kaasd.address) })
	t.Run("DailyUseOfKafka", func(t *testing.T) { testDailyUse(t, b.Binary, kafka.address) })
	t.Run("DailyUseOfKaasd", func(t *testing.T) { testDailyUse(t, b.Binary, kaasd.address) })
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
