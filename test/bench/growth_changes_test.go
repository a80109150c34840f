//go:build e2e

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// session reads n partitions in one fetch session. Single records arrive on one of them.
func (g *growth) session() {
	const perTopic = 100
	client := g.start("--memory-limit", "4GiB")
	defer client.Close()
	ctx := g.b.Context()
	var topics []string
	for i := range g.n / perTopic {
		topics = append(topics, fmt.Sprint("topic-", i))
	}
	created, err := kadm.NewClient(client).CreateTopics(ctx, perTopic, 1, nil, topics...)
	check(g.b, err)
	check(g.b, created.Error())
	consumer, err := kgo.NewClient(kgo.SeedBrokers(g.broker.Address), kgo.ConsumeTopics(topics...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ConsumeResetOffset(kgo.NewOffset().At(0)))
	check(g.b, err)
	defer consumer.Close()
	deliver := func() {
		check(g.b, consumer.ProduceSync(ctx, &kgo.Record{Topic: topics[0], Value: make([]byte, 100)}).FirstErr())
		check(g.b, consumer.PollRecords(ctx, 1).Err())
	}
	const metric = `kaasd_budget_usage{resource="fetch_session_bytes"}`
	for held := -1.0; ; { // until the session has stopped growing
		for range 10 {
			deliver()
		}
		before := held
		held = harness.Metrics(g.b, g.broker.HTTP)[metric]
		if held == before && held >= float64(100*g.n) {
			break
		}
	}
	g.measure("record", 200, deliver)
}

// acls creates and deletes single ACLs beside n others.
func (g *growth) acls() {
	client := g.start("--authorizer-class-name", "acl", "--super-users", "User:ANONYMOUS", "--memory-limit", "4GiB")
	defer client.Close()
	admin, ctx := kadm.NewClient(client), g.b.Context()
	rule := func(user int, topics ...string) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow(fmt.Sprint("User:user-", user)).AllowHosts("*").Topics(topics...).
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	}
	create := func(acls *kadm.ACLBuilder) {
		results, err := admin.CreateACLs(ctx, acls)
		check(g.b, err)
		check(g.b, results[0].Err)
	}
	for user := range g.n / 10 {
		var topics []string
		for i := range 10 {
			topics = append(topics, fmt.Sprint("topic-", user, "-", i))
		}
		create(rule(user, topics...))
	}
	user := 0
	g.measure("create", 100, func() {
		create(rule(user, fmt.Sprint("topic-", user)))
		user++
	})
	g.measure("delete", 100, func() {
		user--
		results, err := admin.DeleteACLs(ctx, rule(user, fmt.Sprint("topic-", user)))
		check(g.b, err)
		if len(results[0].Deleted) != 1 {
			g.b.Fatalf("got %+v, want one deleted ACL", results)
		}
	})
}

// topicBesideGroups creates and deletes a topic that none of n groups uses. A fifth are share
// groups, and the others have an offset for each of 10 partitions.
func (g *growth) topicBesideGroups() {
	client := g.start("--memory-limit", "4GiB")
	defer client.Close()
	admin, ctx := kadm.NewClient(client), g.b.Context()
	topic, err := admin.CreateTopic(ctx, 10, 1, nil, "topic")
	check(g.b, err)
	var offsets kadm.Offsets
	shareOffsets := []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic.Topic}}
	for partition := range topic.NumPartitions {
		offsets.AddOffset(topic.Topic, partition, 0, -1)
		shareOffsets[0].Partitions = append(shareOffsets[0].Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: partition})
	}
	for i := range g.n {
		group := fmt.Sprint("group-", i)
		if i%5 > 0 {
			check(g.b, admin.CommitAllOffsets(ctx, group, offsets))
			continue
		}
		altered, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: shareOffsets}).RequestWith(ctx, client.SeedBrokers()[0])
		check(g.b, err)
		check(g.b, kerr.ErrorForCode(altered.ErrorCode))
	}
	g.measure("create+delete", 50, func() {
		_, err := admin.CreateTopic(ctx, 1, 1, nil, "unused")
		check(g.b, err)
		_, err = admin.DeleteTopic(ctx, "unused")
		check(g.b, err)
	})
}

// poolLimits are the keys of each pool and stored tenant.
var poolLimits = [][2]string{{"produce", "10MiB"}, {"fetch", "10MiB"}, {"request", "50%"}, {"max_storage", "1GiB"}, {"max_partitions", "100"}}

// pools scrapes a broker whose policy file has n pools.
func (g *growth) pools(flags ...string) {
	var policy strings.Builder
	policy.WriteString("version: 1\npools:\n")
	for i := range g.n {
		fmt.Fprintf(&policy, "- name: pool-%d\n  users: [user-%[1]d]\n", i)
		for _, limit := range poolLimits {
			fmt.Fprintf(&policy, "  %s: %s\n", limit[0], limit[1])
		}
	}
	path := filepath.Join(g.b.TempDir(), "policy.yaml")
	check(g.b, os.WriteFile(path, []byte(policy.String()), 0o600))
	g.broker = harness.RunBroker(g.b, append(flags, "--quota-policy-file", path)...)
	g.scrapeSeries()
}

// tenants scrapes a broker with n stored tenants.
func (g *growth) tenants() {
	client := g.start("--memory-limit", "4GiB")
	defer client.Close()
	var configs []kadm.AlterConfig
	for i := range g.n {
		prefix := fmt.Sprintf("kaasd.tenant.t%d.", i)
		configs = append(configs, kadm.AlterConfig{Name: prefix + "users", Value: new(fmt.Sprint("user-", i))})
		for _, limit := range poolLimits {
			configs = append(configs, kadm.AlterConfig{Name: prefix + limit[0], Value: &limit[1]})
		}
	}
	altered, err := kadm.NewClient(client).AlterBrokerConfigs(g.b.Context(), configs)
	check(g.b, err)
	check(g.b, altered[0].Err)
	g.scrapeSeries()
}

func (g *growth) scrapeSeries() {
	g.record("series", float64(len(harness.Metrics(g.b, g.broker.HTTP))))
	g.scrape()
	g.record("peak-MiB", float64(g.usage().PeakResident>>20))
}
